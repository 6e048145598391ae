// SPDX-License-Identifier: Apache-2.0
// Writes the CLI command that is equivalent to an action.

export const quote = word => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll('\'', '\'\\\'\'')}'`);
const isWord = word => word !== undefined && word !== null && word !== false && word !== '';

/** Shell syntax that must not be quoted, such as `raw('< password.txt')`. Never pass it a user's text. */
export const raw = text => ({ raw: text });

/** `{ ttl: '1h', force: true, port: [80, 443], env: { A: 'b' } }` becomes `--ttl 1h --force --port 80 --port 443 --env A=b`. */
export const flags = values => Object.entries(values).flatMap(([name, value]) => {
  if (value === true) return [`--${name}`];
  const each = value?.constructor === Object && !value.raw ? Object.entries(value).map(([key, one]) => `${key}=${one}`) : [value].flat();
  return each.filter(isWord).flatMap(one => (String(one).startsWith('-') ? [`--${name}=${one}`] : [`--${name}`, one]));
});

/** The `--namespace` flag, unless the object is in the default namespace. */
export const inNamespace = object => (object?.namespace && object.namespace !== 'default' ? ['--namespace', object.namespace] : []);

export const inChosenNamespace = (values, subject) => inNamespace({ namespace: values.namespace ?? subject?.namespace });

/** The `command` of an action that takes only its subject's name and namespace. */
export const commandOn = (...words) => (_, subject) => [...words, subject.name, inNamespace(subject)];

/** Starts a further command on a new line. */
export const then = raw('\nhivemind');

/** Nested lists are flattened, and empty words are left out. The `secrets` are replaced wherever they appear. */
export function commandText(words, secrets = []) {
  const hidden = secrets.flatMap(one => (one?.constructor === Object ? Object.values(one) : one)).filter(one => typeof one === 'string' && one);
  // A short secret such as `a` would otherwise garble every word.
  const hide = word => hidden.reduce((text, one) => (one.length >= 6 ? text.replaceAll(one, '<secret>') : text === one || text.endsWith(`=${one}`) ? `${text.slice(0, -one.length)}<secret>` : text), word);
  return ['hivemind', ...words.flat(Infinity).filter(isWord).map(word => word.raw ?? quote(hide(String(word))))].join(' ').replaceAll(' \n', '\n');
}
