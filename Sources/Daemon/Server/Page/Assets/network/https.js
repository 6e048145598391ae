// SPDX-License-Identifier: Apache-2.0
// The cluster domain, where the certificates of domains come from, and which proxies in front of the cluster are trusted.
import { action, fileTextField, flags, millisecondsText, then } from '../actions/action.js';
import { ownHints } from '../apps/spec.js';
import { h } from '../base/dom.js';
import { can, known } from '../base/state.js';
import { state, when } from '../base/words.js';
import { anchor, button, facts, headerBar, link, save, small, why } from '../widgets/parts.js';
import { buttons, live, loaded, section } from '../widgets/views.js';
import { certificate, issuers, networkTabs, read, routeLink } from './routes.js';

const AUTHORITY = '/v1/certificate-authority', FRONTS = '/v1/route-fronts';
const providers = [
  ['letsencrypt', 'Let\'s Encrypt', 'https://acme-v02.api.letsencrypt.org/directory'],
  ['staging', 'Let\'s Encrypt staging, for tests', 'https://acme-staging-v02.api.letsencrypt.org/directory'],
  ['custom', 'Another ACME server'],
];
const providerOf = directory => providers.find(([, , url]) => url === directory) ?? providers.at(-1);
const directoryOf = values => providers.find(([id]) => id === values.provider)[2] ?? values.directory;
const isCustom = values => values.provider === 'custom';

export const setAuthority = action({
  label: view => (view?.acme ? 'Edit' : 'Set up Let\'s Encrypt or ACME'), title: 'Automatic certificates', kind: 'primary', test: 'set-authority', wide: true,
  endpoint: `PUT ${AUTHORITY}`, edits: true, renew: [AUTHORITY, 'routes'],
  text: 'The cluster requests and renews a certificate for each domain. The server must reach port 80 of a node through the domain. By saving, you accept its terms of service.',
  fields: ownHints({
    provider: { label: 'Certificate authority', value: 'letsencrypt', options: providers.map(([id, label]) => [id, label]) },
    email: { label: 'Contact email', placeholder: 'ops@example.com' },
    directory: { label: 'Directory URL', mono: true, placeholder: 'https://acme.example.com/directory', when: isCustom },
    authority: { label: 'CA certificate of the server (PEM)', ...fileTextField, when: isCustom, hint: 'Only for a private server. It then issues the certificates of all domains.' },
    eab_key_id: { label: 'External account binding: key ID', advanced: true, when: isCustom },
    eab_secret: { label: 'Secret with its HMAC key', pick: 'secret', required: true, advanced: true, when: values => values.eab_key_id },
    dns_hook: { label: 'DNS webhook', mono: true, advanced: true, placeholder: 'https://dns.example.com/acme', hint: 'Validates domains with DNS records instead of port 80, which also works for wildcards.' },
    dns_secret: { label: 'Secret with the webhook\'s login', pick: 'secret', advanced: true, short: true, when: values => values.dns_hook },
    dns_wait_milliseconds: { label: 'Wait for DNS changes', placeholder: '10s', advanced: true, when: values => values.dns_hook },
  }),
  values: (_, current) => current?.acme && { ...current.acme, provider: providerOf(current.acme.directory)[0] },
  body: ({ provider, ...values }) => ({ ...values, directory: directoryOf({ provider, ...values }) }),
  done: 'Saved. Certificates are requested now.',
  command: (values, _, current) => ['route', 'acme', flags({ email: values.email, directory: directoryOf(values), 'ca-file': values.authority && 'ca.pem', 'eab-kid': values.eab_key_id, 'eab-secret': values.eab_secret,
    'no-eab': Boolean(current?.acme?.eab_key_id) && !values.eab_key_id, 'dns-hook': values.dns_hook, 'dns-secret': values.dns_secret, 'dns-wait': millisecondsText(values.dns_wait_milliseconds),
    'no-dns-hook': Boolean(current?.acme?.dns_hook) && !values.dns_hook })],
  example: { current: {}, values: { provider: 'custom', directory: 'https://acme.example.com/directory', authority: 'PEM', eab_key_id: 'id', eab_secret: 'key', dns_hook: 'https://dns.example.com', dns_wait_milliseconds: 5000 } },
});

const stopAuthority = action({
  label: 'Turn off', title: 'Stop requesting certificates?', test: 'stop-authority', endpoint: `DELETE ${AUTHORITY}`, renew: [AUTHORITY, 'routes'], when: view => view.acme,
  loses: 'The ACME settings are deleted. Existing certificates are kept, but not renewed: browsers will warn once they expire.', command: () => ['route', 'acme', '--off'],
});

const setDomain = action({
  label: cluster => (cluster.domain ? 'Edit' : 'Set a domain'), title: 'Cluster domain', test: 'set-domain', endpoint: 'PATCH /v1/cluster', edits: true, renew: ['/v1/cluster', 'routes'],
  text: 'No app becomes public until it gets a route. Existing routes keep their names.',
  fields: ownHints({
    domain: { label: 'Domain', mono: true, placeholder: 'apps.example.com', hint: 'Point a wildcard DNS record at the nodes. An empty field removes the domain.' },
    serve_ui: { label: 'Serve the web UI, the API and webhooks at hivemind.DOMAIN', when: values => values.domain, hint: 'Anyone who reaches the nodes can then open the login page.' },
    serve_dns: { label: 'Answer DNS queries for the domain, and leave out failed nodes', when: values => values.domain, hint: 'Open TCP and UDP port 53, and replace the wildcard record with the records that this page then shows.' },
  }),
  values: (_, { domain, serve_ui, serve_dns }) => ({ domain, serve_ui, serve_dns }),
  view: values => known.cluster?.ui_url === location.origin && (!values.serve_ui || values.domain !== known.cluster.domain)
    && why({ message: 'This page is served at the present name, and stops working when you save.', hint: 'Log in again with `hivemind ui`.' }),
  body: ({ domain = '', serve_ui, serve_dns }) => ({ domain, serve_ui: Boolean(domain && serve_ui), serve_dns: Boolean(domain && serve_dns) }),
  done(cluster) {
    known.cluster = cluster;
    return 'Saved.';
  },
  command: ({ domain, serve_ui, serve_dns }, _, current) => ['cluster', 'set', domain ? flags({ domain, 'serve-ui': Boolean(serve_ui), 'no-serve-ui': !serve_ui, 'serve-dns': Boolean(serve_dns), 'no-serve-dns': Boolean(current?.serve_dns) && !serve_dns }) : '--no-domain'],
  example: { subject: {}, current: {}, values: { domain: 'apps.example.com', serve_ui: true } },
});

const domainFacts = cluster => [facts([['Domain', cluster.domain ?? 'None'], cluster.domain && ['Web UI', cluster.ui_url ? link(cluster.ui_url, new URL(cluster.ui_url).host) : 'Not served at the domain']]), why(cluster.ui_warning),
  cluster.dns_records?.length > 0 && small(['DNS record to add', 'Type', 'Value'], cluster.dns_records.map(({ name, type, value }) => ({ key: `${name} ${value}`, cells: [h('code', name), type, h('code', value)] })), 'DNS records')];

const ranges = (label, hint) => ({ label, hint, add: 'Add address range', item: { placeholder: '10.0.5.0/24', mono: true } });

const setFronts = action({
  label: 'Edit', title: 'Trusted proxies', test: 'set-fronts', endpoint: `PUT ${FRONTS}`, edits: true, renew: FRONTS, values: (_, current) => current,
  fields: { trusted_ips: ranges('Trust X-Forwarded-For from'), proxy_protocol: ranges('Expect the PROXY protocol from', 'Every connection from these addresses must start with a PROXY header.') },
  body: values => Object.fromEntries(['trusted_ips', 'proxy_protocol'].filter(key => values[key]?.length).map(key => [key, values[key]])),
  // The CLI keeps a list that it is not given.
  command: (values, _, current) => [Object.keys(current ?? {}).some(key => !values[key]?.length) && ['route', 'trusted-proxies', '--off', then],
    'route', 'trusted-proxies', flags({ 'trusted-ips': values.trusted_ips, 'proxy-protocol': values.proxy_protocol })],
  example: { current: { proxy_protocol: ['10.0.6.7/32'] }, values: { trusted_ips: ['10.0.5.0/24'], proxy_protocol: [] } },
});

const clearFronts = action({
  label: 'Remove all', title: 'Remove all trusted proxies?', test: 'clear-fronts', endpoint: `DELETE ${FRONTS}`, renew: FRONTS, when: fronts => fronts.trusted_ips ?? fronts.proxy_protocol,
  loses: 'Both lists are deleted. Apps and rate limits then see the proxy\'s address, and connections that start with a PROXY header fail.', command: () => ['route', 'trusted-proxies', '--off'],
});

const part = (title, text, path, actions, view) => {
  if (!can(`GET ${path}`)) return null;
  const found = live(path);
  return h('section', { 'data-test': path.split('/').at(-1) }, headerBar(h('div', h('h2', title), h('p.dim', text)), found.value && buttons(actions, found.value)), loaded(found, view));
};

const authorityFacts = ({ acme, local_authority: own }) => facts([
  ['ACME server', !acme ? 'None' : providerOf(acme.directory)[2] ? providerOf(acme.directory)[1] : h('code', acme.directory)], ['Contact email', acme?.email],
  acme && ['Validation', acme.dns_hook ? ['DNS, through ', h('code', acme.dns_hook)] : 'HTTP, on port 80'], ['External account', acme?.eab_key_id],
  own && ['The cluster\'s CA', button('Download its certificate', { icon: 'save', 'data-test': 'save-ca', onclick: () => save(new Blob([`${own}\n`]), 'hivemind-ca.pem') })]]);

export function httpsPage() {
  const domains = new Map(read().value?.items.filter(route => route.https !== 'off').map(route => [route.domain, route]));
  return [networkTabs('https'), h('div.page', h('h1', 'HTTPS and proxies'),
    part('Cluster domain', 'With a domain, a route can name just a host: shop means shop.DOMAIN.', '/v1/cluster', [setDomain], domainFacts),
    part('Automatic certificates', 'Without an ACME server, the cluster\'s own CA issues the certificates, and browsers warn.', AUTHORITY, [stopAuthority, setAuthority], authorityFacts),
    section({ title: 'Certificates', text: 'To use your own certificate, edit the domain\'s route.', items: read().value && [...domains.values()], key: route => route.domain, none: 'No route uses HTTPS.', columns: [
      ['Domain', route => anchor(routeLink(route), route.domain)], ['State', route => state(certificate(route))], ['Expires', route => when(route.certificate_ends_at)], ['Issued by', route => issuers[route.certificate_source]]] }),
    part('Trusted proxies', 'A load balancer in front of the nodes may report the real client\'s address.', FRONTS, [clearFronts, setFronts],
      fronts => facts([['X-Forwarded-For from', fronts.trusted_ips?.join(', ') ?? 'None'], ['PROXY protocol from', fronts.proxy_protocol?.join(', ') ?? 'None']])))];
}
