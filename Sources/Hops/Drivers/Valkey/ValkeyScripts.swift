// SPDX-License-Identifier: Apache-2.0
/// The Lua scripts of the online store. Valkey runs each one atomically on the hash of a group.
///
/// A row's value is its event time (20 digits), its sequence (20 digits), the token of the load that wrote it
/// (8 characters) and its JSON. An odd sequence marks an online-only row. Keys of rows start with `[`.
enum ValkeyScripts {
    static let headerBytes = 48

    /// Arguments: the token. Returns the number of fields before the load.
    static let begin = """
        local size = redis.call('HLEN', KEYS[1])
        redis.call('HSET', KEYS[1], 'loading', ARGV[1])
        return size
        """

    /// Stores each row unless a newer one is there. Servers before Valkey 9 and Redis 7.4 cannot expire fields.
    /// A value without JSON is a removal.
    /// Arguments: 1 to overwrite committed rows; then the key, value and expiry time (or 0) of each row.
    static let write = """
        for i = 2, #ARGV, 3 do
            local old = redis.call('HGET', KEYS[1], ARGV[i])
            if #ARGV[i + 1] == 48 then
                if old and old:sub(1, 20) == ARGV[i + 1]:sub(1, 20) and old:sub(21, 40) < ARGV[i + 1]:sub(21, 40) then
                    redis.call('HDEL', KEYS[1], ARGV[i])
                end
            elseif not old or (ARGV[1] == '1' and old:byte(40) % 2 == 0) or old:sub(1, 40) <= ARGV[i + 1]:sub(1, 40) then
                redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 1])
                if ARGV[i + 2] ~= '0' then redis.pcall('HEXPIREAT', KEYS[1], ARGV[i + 2], 'FIELDS', 1, ARGV[i]) end
            end
        end
        return 0
        """

    /// Removes the committed rows of other loads from one page. Arguments: the token and a cursor. Returns the next cursor.
    static let prune = """
        local page = redis.call('HSCAN', KEYS[1], ARGV[2], 'COUNT', 1000)
        for i = 1, #page[2], 2 do
            local key, row = page[2][i], page[2][i + 1]
            if key:sub(1, 1) == '[' and row:byte(40) % 2 == 0 and row:sub(41, 48) ~= ARGV[1] then
                redis.call('HDEL', KEYS[1], key)
            end
        end
        return page[1]
        """

    /// Arguments: the token and the commit. Returns 0 if the hash was lost since `begin`.
    static let finish = """
        if redis.call('HGET', KEYS[1], 'loading') ~= ARGV[1] then return 0 end
        redis.call('HSET', KEYS[1], 'commit', ARGV[2])
        return redis.call('HDEL', KEYS[1], 'loading')
        """
}
