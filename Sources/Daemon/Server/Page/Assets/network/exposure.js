// SPDX-License-Identifier: Apache-2.0
// What can be reached from outside, and what of it should not be: as `hivemind network exposure` says it.
import { appAnchor, portURL } from '../apps/apps.js';
import { h } from '../base/dom.js';
import { all, keyOf } from '../base/state.js';
import { count, findService, prose } from '../base/words.js';
import { anchor, note, small } from '../widgets/parts.js';
import { matrix } from './policies.js';

const SHOWN = 200, WARNED = 20;

/** Programs that trust whoever reaches them, or hold what others want: by their usual ports, and by the names of their images. */
const byPort = { 1433: 'SQL Server', 2375: 'Docker', 2379: 'etcd', 3306: 'MySQL', 5432: 'PostgreSQL', 5672: 'RabbitMQ', 5984: 'CouchDB', 6379: 'Redis', 8086: 'InfluxDB', 9042: 'Cassandra', 9092: 'Kafka', 9200: 'Elasticsearch', 11211: 'memcached', 27017: 'MongoDB' };
const byImage = { __proto__: null, mssql: 'SQL Server', etcd: 'etcd', mysql: 'MySQL', mariadb: 'MariaDB', postgres: 'PostgreSQL', postgresql: 'PostgreSQL', rabbitmq: 'RabbitMQ', couchdb: 'CouchDB', redis: 'Redis', valkey: 'Valkey', influxdb: 'InfluxDB', cassandra: 'Cassandra', kafka: 'Kafka', elasticsearch: 'Elasticsearch', opensearch: 'OpenSearch', memcached: 'memcached', mongo: 'MongoDB', mongodb: 'MongoDB' };

const programOf = service => service && byImage[service.spec.image.split('@')[0].split('/').at(-1).split(':')[0]];
const isLocal = port => /^(127\.|::1$)/.test(port.host_address ?? '');
const isEverybody = clients => !clients || clients.some(client => client.startsWith('0.0.0.0/0') || client.startsWith('::/0'));

function portWarning({ app, port, clients }) {
  const program = byPort[port.container_port] ?? programOf(findService(app, port.service));
  return program && port.host_port && app.status !== 'stopped' && !isLocal(port) && isEverybody(clients) && `${program} is publicly reachable. To restrict it, publish \`127.0.0.1:${port.host_port}:${port.container_port}\`.`;
}

function hostWarning({ service }) {
  const program = programOf(service);
  return program && `${program} may be publicly reachable. Deploy it without \`--network host\`, or make it listen on 127.0.0.1.`;
}

const reach = ({ app, port, clients }) => (app.status === 'stopped' ? 'no clients (app is stopped)' : isLocal(port) || clients?.length === 0 ? 'nodes only' : clients?.join(', ') ?? 'any client that can reach a node');

/** A part of the page of the network. */
export function exposure() {
  const rules = matrix(), allowed = new Map((rules.value?.items ?? []).map(item => [`${item.namespace}/${item.app}/${item.service}`, item.clients]));
  const ports = all('app').flatMap(app => app.ports.map(port => ({ app, port, clients: allowed.get(`${keyOf(app)}/${port.service}`) }))).sort((a, b) => (a.port.host_port ?? 0) - (b.port.host_port ?? 0));
  const hosts = all('app').filter(app => app.status !== 'stopped').flatMap(app => app.services.filter(service => service.spec.options?.network === 'host').map(service => ({ app, service })));
  // Not before the rules are known, which may keep everybody out.
  const warnings = [...(rules.value || rules.error ? ports : []).map(one => [one.app, portWarning(one)]), ...hosts.map(one => [one.app, hostWarning(one)])].filter(([, text]) => text);
  const total = ports.length + hosts.length;
  return h('section', { 'data-test': 'exposure' }, h('h2', 'Published ports'),
    warnings.slice(0, WARNED).map(([app, text]) => note('warn', h('p', appAnchor(app), ': ', prose(text)))), warnings.length > WARNED && h('p.dim', prose(`Run \`hivemind network exposure\` to see all ${count(warnings.length)} warnings.`)),
    h('p.dim', total ? 'Domains are listed under Routes.' : 'No app publishes a port.'),
    total > 0 && small(['Port', 'App', 'Container port', 'Published on', 'Reachable by', ''], [
      ...hosts.slice(0, SHOWN).map(({ app, service }) => ({ key: `${keyOf(app)}/${service.name}`, cells: ['host network', appAnchor(app), service.name, 'nodes with a replica', 'any client that can reach its node', ''] })),
      ...ports.slice(0, Math.max(0, SHOWN - hosts.length)).map(({ app, port, clients }) => ({ key: `${keyOf(app)}/${port.host_port}/${port.container_port}/${port.protocol}`, cells: [
        h('b', port.host_port ?? 'pending'), appAnchor(app), `${port.service === app.name ? '' : `${port.service}:`}${port.container_port}/${port.protocol}`,
        port.host_address ? h('code', port.host_address) : port.mode === 'host' ? 'nodes with a replica' : 'every node', reach({ app, port, clients }),
        portURL(app, port) ? h('a', { href: portURL(app, port), target: '_blank', rel: 'noopener noreferrer' }, 'Open') : ''] }))], 'Published ports'),
    total > SHOWN && h('p.dim', `Showing ${SHOWN} of ${total}. To find the others, filter the list of `, anchor('#/apps', 'apps'), '.'));
}
