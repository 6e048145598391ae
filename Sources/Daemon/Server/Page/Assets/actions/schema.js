// SPDX-License-Identifier: Apache-2.0
// Turns the API's schemas into form fields, and converts between API values and what a user types.
import { get } from '../base/api.js';

const documents = new Map();
function load(path) {
  if (!documents.has(path)) documents.set(path, get(path).catch(error => { documents.delete(path); throw error; }));
  return documents.get(path);
}

/** Follows references and removes the `null` alternative. `root` is the document that nested references point into. */
function resolve(schema, root) {
  if (!schema) return {};
  const { $ref, anyOf, oneOf, ...own } = schema, home = schema.root ?? root;
  const inner = $ref ? $ref.split('/').slice(1).reduce((part, name) => part?.[name], home) : (anyOf ?? oneOf)?.find(one => one.type !== 'null');
  const merged = { ...inner && resolve(inner, home), ...own, root: home };
  return { ...merged, type: [merged.type].flat().find(type => type !== 'null') };
}

/** The query parameters and the body's schema of an endpoint such as `PUT /v1/quotas/{name}`. */
export async function operation(endpoint) {
  const root = await load('/v1/openapi.json'), [method, path] = endpoint.split(' '), found = root.paths[path]?.[method.toLowerCase()];
  if (!found) throw new Error(`This node does not support \`${endpoint}\`. Reload the page.`);
  const query = (found.parameters ?? []).filter(one => one.in === 'query'), json = found.requestBody?.content['application/json'];
  return { isConditional: Boolean(found.parameters?.some(one => one.name === 'If-Match')), isReadable: 'get' in root.paths[path],
    query: Object.fromEntries(query.map(one => [one.name, one.schema])), body: json && resolve(json.schema, root) };
}

/** A part of the app schema, such as `service` or `mount`, for the `schema` of an action. */
export const appSchema = name => async () => {
  const root = await load('/v1/schema/app');
  return resolve(root.$defs[name], root);
};

// MARK: Units

const SIZES = [['Ti', 2 ** 40], ['Gi', 2 ** 30], ['Mi', 2 ** 20], ['Ki', 2 ** 10]];
const TIMES = [['d', 86_400_000], ['h', 3_600_000], ['m', 60_000], ['s', 1000], ['ms', 1]];

function exactly(units, n) {
  if (typeof n !== 'number') return undefined;
  const [unit, size] = units.find(([, one]) => n && n % one === 0) ?? ['', 1];
  return `${n / size}${unit}`;
}

// Each writes an API value as both a form and the CLI read it. A missing value stays undefined.
export const sizeText = bytes => exactly(SIZES, bytes);
export const millisecondsText = n => (n === 0 ? '0s' : exactly(TIMES, n));
export const secondsText = n => (typeof n === 'number' ? millisecondsText(Math.round(n * 1000)) : undefined);
export const coresText = millis => (typeof millis === 'number' ? String(millis / 1000) : undefined);

function parseSize(text) {
  const [, number, unit] = /^(\d+(?:\.\d+)?) *([kmgt]?)i?b?$/i.exec(text) ?? [];
  if (!number) throw new Error('Enter a size, such as 512Mi or 2Gi.');
  return Math.round(number * 1024 ** (unit ? 'kmgt'.indexOf(unit.toLowerCase()) + 1 : 0));
}

function parseMilliseconds(text) {
  const compact = text.replaceAll(' ', '').replaceAll('min', 'm');
  if (!/^(0|(\d+(\.\d+)?(ms|s|m|h|d))+)$/.test(compact)) throw new Error('Enter a duration with a unit, such as 30s, 5m, 2h or 7d.');
  return Math.round([...compact.matchAll(/([\d.]+)(ms|s|m|h|d)/g)].reduce((sum, [, n, unit]) => sum + n * TIMES.find(([name]) => name === unit)[1], 0));
}

function parseNumber(text, isWhole) {
  if (!(isWhole ? /^-?\d+$/ : /^-?(\d+\.?\d*|\.\d+)$/).test(text)) throw new Error(isWhole ? 'Enter a whole number.' : 'Enter a number, such as 0.5.');
  if (Math.abs(text) > Number.MAX_SAFE_INTEGER) throw new Error('This number is too large.');
  return Number(text);
}

const localTime = value => new Date(new Date(value) - new Date(value).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);

/** The widgets whose text differs from their value. */
const conversions = {
  integer: { show: String, parse: text => parseNumber(text, true) },
  number: { show: String, parse: text => parseNumber(text, false) },
  size: { show: sizeText, parse: parseSize },
  cores: { show: coresText, parse: text => Math.round(parseNumber(text, false) * 1000) },
  seconds: { show: secondsText, parse: text => parseMilliseconds(text) / 1000 },
  milliseconds: { show: millisecondsText, parse: parseMilliseconds },
  duration: { show: String, parse: text => millisecondsText(parseMilliseconds(text)) },
  time: { show: localTime, parse: text => new Date(text).toISOString() },
};

// MARK: Fields

const UNIT = /_(bytes|millis|seconds|milliseconds)$/;
const ACRONYMS = /\b(acme|api|ca|cidr|cpu|dns|gpu|https?|id|ip|nfs|s3|ssh|tcp|tls|ttl|udp|url)(s?)\b/g;

/** `memory_bytes` becomes `Memory`. */
const labelOf = key => key.split('.').at(-1).replace(UNIT, '').replaceAll(/[_-]/g, ' ')
  .replace(ACRONYMS, (_, word, plural) => word.toUpperCase() + plural).replace(/^./, letter => letter.toUpperCase());

function widgetOf(key, schema, given) {
  if (given.pick || given.options || schema.enum) return 'select';
  if (given.fields || schema.properties) return 'object';
  if (given.item || schema.type === 'array') return 'list';
  if (schema.type === 'object') return 'map';
  if (schema.type === 'boolean') return 'check';
  if (['integer', 'number'].includes(schema.type)) {
    const units = { bytes: 'size', millis: 'cores', millicores: 'cores', seconds: 'seconds', milliseconds: 'milliseconds' };
    return units[schema.format ?? UNIT.exec(key)?.[1]] ?? schema.type;
  }
  if (schema.format === 'password' || schema.writeOnly || given.generate) return 'secret';
  return schema.format === 'date-time' ? 'time' : schema.format === 'duration' || schema.pattern?.includes('(ms|s|m|h|d)') ? 'duration' : 'text';
}

const schemaAt = (schema, key) => key.split('.').reduce((part, name) => resolve(part.properties?.[name], part.root), schema);

function describe(key, schema, declared, isRequired) {
  const given = typeof declared === 'string' ? { label: declared } : declared, widget = given.widget ?? widgetOf(key, schema, given);
  const field = { key, label: labelOf(key), hint: schema.description, required: isRequired, min: schema.minimum, max: schema.maximum,
    options: schema.enum?.filter(Boolean).map(value => [value, labelOf(value)]), fallback: schema.default,
    secret: schema.format === 'password' || schema.writeOnly, ...given, widget };
  // A schema can contain itself, so nested fields are described on first use.
  let parts;
  return Object.defineProperties(field, {
    parts: { get: () => parts ??= fieldsOf(schema, given.fields, given.rest) },
    element: { get: () => parts ??= describe(key, resolve(schema.items ?? schema.additionalProperties, schema.root), { hint: undefined, ...given.item }, false) },
  });
}

/**
 * The declared fields in their order, or all of the schema's if none are declared. With `rest`, the schema's other fields follow as
 * advanced ones. `false` leaves a field out.
 */
export function fieldsOf(schema = {}, declared, rest, parameters = {}) {
  const isRequired = key => Boolean(schema.required?.includes(key)) && !['boolean', 'array'].includes(schemaAt(schema, key).type) && !schemaAt(schema, key).additionalProperties;
  const named = Object.keys(declared ?? {}).map(key => key.split('.')[0]);
  const others = declared && !rest ? [] : Object.keys(schema.properties ?? {}).filter(key => !named.includes(key)).sort((a, b) => isRequired(b) - isRequired(a));
  return [...Object.entries(declared ?? {}).filter(([, given]) => given), ...others.map(key => [key, { advanced: Boolean(declared) && !isRequired(key) }])]
    .map(([key, given]) => describe(key, { ...parameters[key], ...schemaAt(schema, key) }, given, isRequired(key)));
}

// MARK: Drafts
// A draft holds what a user has typed into a field, whether it is valid or not.

const isNothing = value => value === undefined || value === null;
export const valueAt = (object, key) => key.split('.').reduce((part, name) => part?.[name], object);

function withValue(object, [name, ...rest], value) {
  const { [name]: old, ...others } = object ?? {}, inner = rest.length ? withValue(old, rest, value) : value;
  return inner === undefined || (rest.length && isNothing(old) && value === undefined) ? others : { ...object, [name]: inner };
}

/** `base` keeps the properties that have no field. */
export const draftOfAll = (fields, base) => ({ base, parts: Object.fromEntries(fields.map(field => [field.key, draftOf(field, valueAt(base, field.key) ?? field.value)])) });

let rows = 0;
export const rowOf = (field, value, name = '') => ({ id: rows += 1, name, draft: draftOf(field.element, field.element.widget === 'object' ? value ?? {} : value) });

export function draftOf(field, value) {
  switch (field.widget) {
    case 'object': return isNothing(value) && !field.required && !field.fields ? null : draftOfAll(field.parts, value);
    case 'list': return (value ?? []).map(one => rowOf(field, one));
    case 'map': return Object.entries(value ?? {}).map(([name, one]) => rowOf(field, one, name));
    default: return isNothing(value) ? undefined : conversions[field.widget]?.show(value) ?? value;
  }
}

/**
 * The values of a draft. Adds to `context.errors` (by path) and `context.secrets`. A field whose `when` is false has no value; `when` sees
 * the fields before it.
 */
export function readAll(fields, draft, context, prefix = '') {
  let values = draft.base ?? {};
  for (const field of fields) {
    const isShown = !field.when || field.when(values, context.subject), path = prefix + field.key;
    if (isShown) context.shown.add(path);
    values = withValue(values, field.key.split('.'), isShown ? read(field, draft.parts[field.key], context, path, valueAt(draft.base, field.key)) : undefined);
  }
  return values;
}

function read(field, draft, context, path, before) {
  try {
    const value = parse(field, draft, context, path, before);
    if (value === undefined && field.required) throw new Error('This field is required.');
    if (value !== undefined && (field.widget === 'secret' || field.secret)) context.secrets.push(value);
    const problem = value !== undefined && field.check?.(value, context.subject);
    if (problem) context.errors.set(path, problem);
    return value;
  } catch (error) {
    context.errors.set(path, error.message);
    return undefined;
  }
}

function parse(field, draft, context, path, before) {
  const { widget } = field;
  if (widget === 'object') {
    const value = draft && readAll(field.parts, draft, context, `${path}.`);
    return value && (draft.base || field.required || Object.keys(value).length) ? value : undefined;
  }
  if (widget === 'list' || widget === 'map') {
    const entries = draft.map((row, at) => [row.name.trim(), read(field.element, row.draft, context, `${path}.${at}`), row.draft])
      .filter(([name, value]) => name || value !== undefined);
    if (!entries.length && (field.required || !before)) return undefined;
    if (widget === 'list') return entries.map(([, value]) => value);
    const names = entries.map(([name]) => name), twice = names.find((name, at) => names.indexOf(name) !== at);
    if (names.includes('')) throw new Error('Each row needs a name.');
    if (twice) throw new Error(`\`${twice}\` appears twice.`);
    // The value of a variable or label may be empty or end with a space.
    return Object.fromEntries(entries.map(([name, value, typed]) => [name, field.element.widget === 'text' ? typed ?? '' : value ?? '']));
  }
  if (typeof draft !== 'string') return draft ?? undefined;
  const text = widget === 'secret' || widget === 'area' || typeof widget === 'function' || draft === before ? draft : draft.trim(), conversion = conversions[widget];
  if (!text) return undefined;
  if (!conversion) return text;
  const value = conversion.parse(text);
  if (value < field.min) throw new Error(`The minimum is ${conversion.show(field.min)}.`);
  if (value > field.max) throw new Error(`The maximum is ${conversion.show(field.max)}.`);
  return value;
}
