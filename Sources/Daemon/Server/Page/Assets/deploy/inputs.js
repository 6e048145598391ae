// SPDX-License-Identifier: Apache-2.0
// The fields for what a project needs before it is deployed: variables, secrets and a domain.
import { generatePassword } from '../actions/form.js';
import { at, fieldError, get } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { can, known, need } from '../base/state.js';
import { prose, state } from '../base/words.js';
import { setAuthority } from '../network/https.js';
import { fullName, shortNameHint } from '../network/routes.js';
import { live } from '../widgets/views.js';

const VISIBLE_MAX = 8;

export const slug = text => text.toLowerCase().replace(/[^a-z0-9]+/g, '-').slice(0, 30).replace(/^-|-$/g, '');
export const namespaceOf = values => values.namespace ?? known.me?.namespace ?? 'default';

/** `suggest(values)` gives the name that applies if the user enters none. */
export const nameFields = suggest => ({
  name: { label: 'App name', short: true, required: false, hint: values => !values.name && suggest(values) && `Defaults to \`${suggest(values)}\`.` },
  namespace: !known.me?.namespace && { label: 'Namespace', short: true, pick: 'namespace', placeholder: 'default' },
});

export function nameOf(values, suggest) {
  const name = values.name ?? suggest(values);
  if (!name) throw fieldError('name', 'Enter a name for the app.');
  return name;
}

// MARK: Variables and secrets

const isConfidential = name => /PASS|SECRET|SALT|TOKEN|KEY/i.test(name);
/** A password that the project itself defines, as opposed to one of another service. */
const isOwnPassword = name => /(^|[^a-z])pass($|[^a-z])|passw(or)?d|secret|salt/i.test(name) && !/smtp|mail|client|oauth|oidc|ldap|aws|s3|api|stripe|file$/i.test(name);
const listed = inputs => inputs.variables.filter(({ name }) => /^\w+$/.test(name));
const secretKey = name => `s${[...name].map(letter => letter.codePointAt(0).toString(16)).join('')}`;

/** Adds a password for each unset variable and missing secret whose name asks for one. */
export function withPasswords(inputs, { variables, secrets }) {
  const generate = (names, keyOf) => Object.fromEntries(names.filter(isOwnPassword).map(name => [keyOf(name), generatePassword()]));
  return { variables: { ...generate(listed(inputs).filter(one => !one.is_set && !one.fallback).map(one => one.name), name => name), ...variables },
    secrets: { ...generate(inputs.missing_secrets, secretKey), ...secrets } };
}

/** `entered` has the variables that were already sent, and that the inputs therefore call set. */
export function variableFields(inputs, entered = {}) {
  const all = listed(inputs), fields = {};
  for (const { name, fallback, message, required, is_set: isKnown, is_secret: isSecret } of all) {
    const isSet = isKnown && !(name in entered), isHidden = isSecret || isConfidential(name);
    fields[`variables.${name}`] = { label: name, mono: true, required: required && !isSet, hint: message ?? (isHidden && !isSecret ? 'The file uses it as a plain variable, so everyone who may view the app can read it.' : undefined), short: !isHidden, advanced: all.length > VISIBLE_MAX && (isSet || Boolean(fallback)),
      placeholder: isSet ? 'from .env' : fallback || (required ? 'required' : 'empty'), ...isHidden && { widget: 'secret', generate: true } };
  }
  return fields;
}

export const secretFields = inputs => Object.fromEntries(inputs.missing_secrets.map(name => [`secrets.${secretKey(name)}`,
  { label: `Secret ${name}`, test: `secret-${name}`, widget: 'secret', generate: true, required: true, hint: 'The project uses this secret. It is created with the deploy.' }]));

export const base64 = text => btoa(Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join(''));

export const SECRET_ENDPOINT = 'PUT /v1/secrets/{name}';
export const putSecret = (request, name, value, headers) => request({ endpoint: SECRET_ENDPOINT, path: { name }, body: { data: value }, headers });

export async function createSecrets(inputs, values, request) {
  for (const name of inputs.missing_secrets) await putSecret(request, name, values.secrets[secretKey(name)], { 'If-None-Match': '*' });
}

/** The lines of a `.env` file. */
export const envText = (given, variables = {}) => [given, ...Object.entries(variables).map(([name, value]) => `${name}="${value.replace(/[\\"$]/g, '\\$&').replaceAll('\n', '\\n')}"`)].filter(Boolean).join('\n');

// MARK: Domains

/** `services` are the possible targets, the most likely one first. */
export const domainFields = (services, hint = 'Optional. The cluster serves it with HTTPS.') => can('PUT /v1/routes/{name}') && {
  domain: { label: 'Domain', mono: true, placeholder: 'shop.example.com', hint: hint + shortNameHint(), errorOf: ['domains', 'routes'],
    check: text => !/^[\w*.-]+(\/[^\s=]*)?$/.test(text) && 'Enter a domain without `https://`, such as shop.example.com.' },
  ...services && {
    service: services.length > 1 && { label: 'Service', short: true, options: services.map(({ name }) => name), value: services[0].name, when: values => values.domain },
    port: { label: 'Container port', widget: 'integer', min: 1, max: 65_535, placeholder: 'automatic', when: values => values.domain,
      hint: values => { const port = (services.find(({ name }) => name === values.service) ?? services[0])?.port; return !values.port && (port ? `Defaults to ${port}.` : 'Defaults to the port that the image declares.'); } },
  },
};

/** As `--domain` takes it. */
export const domainText = ({ domain, service, port }) => domain && `${domain}${service || port ? `=${service ?? ''}${port ? `:${port}` : ''}` : ''}`;

let typing = {};

/** The domain once the user has stopped typing it. */
function settled(domain) {
  if (typing.domain !== domain) {
    clearTimeout(typing.timer);
    typing = { domain, timer: setTimeout(() => { typing.isSettled = true; draw(); }, 500) };
  }
  return typing.isSettled;
}

const isPrivate = address => /^(10\.|127\.|192\.168\.|172\.(1[6-9]|2\d|3[01])\.|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|f[cde]|::1$)/.test(address);

function dnsLine(domain, namespace) {
  const { value, error } = settled(domain) ? need(`domain-check/${domain}`, () => get(at('domain-checks', domain), { namespace }), { every: 5000 }) : {};
  if (!value) return error ? ['bad', error.message] : ['busy', 'Looking it up…'];
  const found = `\`${domain}\` resolves to ${value.addresses.join(', ')}`;
  const known = value.node_addresses.filter(address => !value.lacks_public_address || !isPrivate(address));
  const records = [['an A', known.filter(address => !address.includes(':'))], ['an AAAA', known.filter(address => address.includes(':'))]];
  const record = records.filter(([, list]) => list.length).map(([kind, list]) => `${kind} record that points to ${list.join(' or ')}`).join(', or ') || 'an A record that points to the public address of a node';
  if (value.reaches_node) return ['good', `${found}, a node of this cluster.`];
  // Behind NAT, a node may not know the address that leads to it.
  if (value.lacks_public_address && value.addresses.some(address => !isPrivate(address))) return ['good', `${found}. Make sure that this is the public address of a node.`];
  return ['warn', value.addresses.length ? `${found}, which is not a node. Unless a router or load balancer forwards it, create ${record}.`
    : `\`${domain}\` does not resolve yet. Create ${record}; you can deploy now.`];
}

/** Where the domain points, and who will issue its certificate. */
export function domainView(values, namespace) {
  const domain = fullName(values.domain ?? '').split('/')[0];
  if (!/^[\w-]+(\.[\w-]+)+$/.test(domain)) return null;
  const [tone, text] = dnsLine(domain, namespace), authority = live('/v1/certificate-authority').value;
  return h('ul.remarks', { 'aria-live': 'polite' }, h('li', { 'data-test': 'dns-check' }, state({ tone, word: 'DNS' }), h('p', prose(text))),
    authority && h('li', { 'data-test': 'certificate-check' }, state({ tone: authority.acme ? 'good' : 'warn', word: 'Certificate' }),
      h('p', authority.acme ? 'A public CA issues it once the domain reaches the cluster.'
        : ['The cluster\'s own CA issues it, so browsers will warn. ', setAuthority.button(undefined, { label: 'Use a public CA', kind: 'text', icon: undefined })])));
}
