// SPDX-License-Identifier: Apache-2.0

/// The help of the `mllm backup` commands that stand for several verbs, so that no verb's own help describes them.
enum ManagerBackupHelp {
    /// Nil unless the words ask for the help of one of them. With --to, --from or a file, they name a single verb.
    static func text(for words: [String]) -> String? {
        let command = words.filter { $0 != "--help" && $0 != "-h" }
        if words.first == "help" { return texts[Array(command.dropFirst())] }
        return command.count < words.count ? texts[command] : nil
    }

    private static let texts: [[String]: String] = [
        ["backup"]: overview, ["backup", "run"]: run, ["backup", "restore"]: restore,
    ]

    private static let overview: String = """
        OVERVIEW: Back up and restore the cluster.

        Examples:
          mllm backup run --to s3://backups/prod --credentials backup-keys
          mllm backup restore --from s3://backups/prod --credentials-file keys

        USAGE: mllm backup <subcommand>

        SUBCOMMANDS:
          run --to <target>       Back up the state and the data to a target.
          run                     Save a snapshot of the state on the connected node.
          list, ls                List the snapshots on the connected node.
          create <file>           Back up the state to a file. `create` is optional.
          restore --from <target> Restore the state and the data from a target.
          restore <file>          Restore the state from a file or a snapshot.

          See 'mllm help backup <subcommand>' for detailed help.
        """

    private static let run: String = """
        OVERVIEW: Back up the cluster.

        With --to, it backs up the state, volumes, databases and images to a target.
        Without it, it saves a snapshot of only the state on the connected node.

        USAGE: mllm backup run [--to <target> [<options>]]

        OPTIONS:
          --to <target>           s3://BUCKET/PREFIX, a directory that all nodes share,
                                  or restic:LOCATION.
          --credentials <secret>  Secret that contains the target's access keys.
          --endpoint <URL>        URL of an S3-compatible service.
          --schedule <cron>       Back up on a schedule, such as @daily.
          --no-wait               Return when the backup has started.

          See 'mllm backup run --to TARGET --help' for all options.
        """

    private static let restore: String = """
        OVERVIEW: Restore the cluster from a backup.

        With --from, it restores the state and the data that `backup run --to` wrote.
        Run it against a new, empty cluster.

        With a file of `backup create` or a snapshot of `backup run`, it restores only
        the state. Run it on a machine with an empty data directory and no daemon.

        USAGE: mllm backup restore --from <target> [<options>]
               mllm backup restore <file> [<options>]

        OPTIONS:
          --recovery-code-file <file>
                                  File with the old cluster's recovery code, or - for
                                  standard input (default: prompt on a terminal).
          --dry-run               Check the backup, and change nothing. Not for a
                                  snapshot.

        WITH A TARGET:
          --from <target>         s3://BUCKET/PREFIX, a directory or restic:REPOSITORY.
          --credentials-file <file>
                                  File with the target's access keys.
          --endpoint <URL>        URL of an S3-compatible service.
          --to-time <time>        Restore the cluster as it was at this time.
          --force                 Restore although the old cluster seems to be running.
          -y, --yes               Do not ask for confirmation.

        WITH A FILE:
          --node <name>           Node of the old cluster that this machine becomes.
          --data-dir <dir>        Data directory (default: /var/lib/hivemind).
          --new-authority         Create a new certificate authority (CA) if the
                                  recovery code is lost.

          For all options, add --help after --from TARGET or after the file.
        """
}
