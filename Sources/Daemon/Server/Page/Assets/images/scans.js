// SPDX-License-Identifier: Apache-2.0
// The results of vulnerability scans.
import { action, addition, flags, sizeText } from '../actions/action.js';
import { ownHints } from '../apps/spec.js';
import { at, get, ifMissing } from '../base/api.js';
import { h } from '../base/dom.js';
import { need } from '../base/state.js';
import { prose, shortImage, state, when } from '../base/words.js';
import { anchor, attempt, button, empty, facts, headerBar, open, proseNote, save, small } from '../widgets/parts.js';
import { buttons, loaded } from '../widgets/views.js';
import { imageTabs, ownerFlag } from './registries.js';

const SEVERITIES = ['critical', 'high', 'medium', 'low', 'unknown'];
const STATES = { failed: ['bad', 'Scan failed'], vulnerable: ['bad', 'Vulnerable'], outdated: ['warn', 'Outdated database'], unscanned: ['idle', 'Not scanned'], clean: ['good', 'Clean'] };
const ROWS_MAX = 500;

const status = scan => state({ tone: STATES[scan.status]?.[0] ?? 'idle', word: STATES[scan.status]?.[1] ?? scan.status });
const counts = scan => SEVERITIES.filter(name => scan.result?.counts[name]).map(name => `${scan.result.counts[name]} ${name}`).join(', ');
const order = scan => Object.keys(STATES).indexOf(scan.status);

const scans = () => need('scans', () => get('/v1/image-scans'), { every: 10_000 });
const scanner = () => need('scanner', () => get('/v1/image-scanner').catch(ifMissing({ isOff: true })), { every: 30_000 }).value;
const isOn = () => scanner() && !scanner().isOff;

/** Names the content of a row, even if its tag has moved. */
const referenceOf = scan => (scan.digest ? `${scan.image.split('@')[0]}@${scan.digest}` : scan.image);
const ofScan = { when: isOn, query: (_, scan) => ({ namespace: scan.owner }), example: { subject: { image: 'nginx:1.27' } } };
const scanning = { endpoint: 'POST /v1/image-scans', renew: 'scans', done: scan => `Scanned \`${shortImage(scan.image)}\`: ${counts(scan) || 'no findings'}.` };

const scanAgain = action({ ...ofScan, ...scanning, label: 'Scan', test: 'scan', body: (_, scan) => ({ image: referenceOf(scan) }), command: (_, scan) => ['image', 'scan', referenceOf(scan), ownerFlag(scan.owner)] });

const scanOther = action({
  ...scanning, label: 'Scan image', submit: 'Scan', ...addition, test: 'scan-image', formTest: 'scan-form', when: isOn,
  fields: { image: { label: 'Image', placeholder: 'nginx:1.27', mono: true, test: 'scan-name', hint: 'A scan can take a few minutes.' } }, command: values => ['image', 'scan', values.image],
});

const saveSBOM = action({
  ...ofScan, label: 'Download SBOM', title: 'Software bill of materials', submit: 'Download', test: 'sbom', endpoint: 'POST /v1/images/sbom',
  fields: { format: { label: 'Format', value: 'cyclonedx', options: [['cyclonedx', 'CycloneDX'], ['spdx-json', 'SPDX']], hint: 'The scanner lists the image\'s packages, which can take a few minutes.' } },
  async run({ format }, scan, request) {
    const answer = await request({ stream: true, body: { image: referenceOf(scan), format } });
    save(await answer.blob(), format === 'cyclonedx' ? 'sbom.cdx.json' : 'sbom.spdx.json');
  },
  command: ({ format }, scan) => ['image', 'sbom', referenceOf(scan), flags({ format }), ownerFlag(scan.owner)],
});

const duration = (label, placeholder, advanced) => ({ label, placeholder, advanced, widget: 'text', short: true });

const setScanner = action({
  label: () => (isOn() ? 'Scanner settings' : 'Turn on scanning'), title: 'Image scanner', test: 'set-scanner', wide: true, endpoint: 'PUT /v1/image-scanner', edits: true, renew: 'scan', values: (_, current) => current,
  text: 'Scans run as jobs with Trivy. By default, it downloads its vulnerability database from public repositories.',
  fields: ownHints({
    every: duration('Scan images in use every', 'never, or such as 24h'), alert_on: { label: 'Alert from severity', short: true, placeholder: 'Default (high)' },
    database: { label: 'Vulnerability database', mono: true, placeholder: 'Trivy\'s public repositories', hint: 'An OCI repository, `volume:NAME`, or a directory of the scanner\'s image.' },
    image: { label: 'Scanner image', mono: true, advanced: true }, java_database: { label: 'Repository of the Java index', mono: true, advanced: true },
    max_database_age: duration('Maximum database age', '7d', true), timeout: duration('Timeout of a scan', '10m', true), memory_bytes: { label: 'Memory limit', placeholder: '2Gi', advanced: true },
    environment: { label: 'Environment variables', add: 'Add variable', advanced: true, secret: true, item: { placeholder: 'NAME=VALUE', mono: true } },
  }),
  done: 'Scanner settings saved.',
  command: values => ['image', 'scanner', 'set', flags({ image: values.image, database: values.database, 'java-database': values.java_database, 'max-database-age': values.max_database_age, every: values.every ?? 'off',
    'alert-on': values.alert_on, timeout: values.timeout, memory: sizeText(values.memory_bytes), env: values.environment?.map(pair => `${pair.split('=')[0]}=<value>`) })],
});

const stopScanner = action({
  label: 'Turn off', title: 'Turn off image scanning?', test: 'stop-scanner', endpoint: 'DELETE /v1/image-scanner', renew: 'scan', when: isOn,
  loses: 'The scanner\'s settings and the results of all scans are deleted.', command: () => ['image', 'scanner', 'set', '--off'],
});

const showFindings = row => attempt(`findings/${row.digest}`, async () => {
  const scan = await get(at('image-scans', row.digest), { namespace: row.owner }), { result, findings = [] } = scan;
  open({ title: shortImage(scan.image), wide: true, test: 'findings',
    tools: () => saveSBOM.button(scan),
    body: () => [scan.error && proseNote('bad', `The last scan failed: ${scan.error}`),
      scan.status === 'outdated' && proseNote('warn', 'The vulnerability database of this scan is outdated, so findings may be missing.'),
      facts([['Status', status(scan)], ['Digest', h('code', scan.digest)], result && ['Scanned', when(result.scanned_at)], result && ['Database updated', when(result.database_updated_at)],
        result && ['Packages', [result.packages, result.os].filter(part => part !== undefined).join(', ')], ['Findings', counts(scan) || null]]),
      findings.length > 0 && small(['Severity', 'ID', 'Package', 'Installed', 'Fixed', 'Title'], findings.map((item, index) => ({ key: index,
        cells: [item.severity, h('code', item.id), item.package_name, item.installed_version, item.fixed_version ?? 'no fix', item.title ?? ''] })), 'Findings')] });
});

const detailsButton = scan => scan.attempted_at && button('Details', { kind: 'quiet', 'data-test': `findings-${scan.status}`, onclick: () => showFindings(scan) });

function row(scan) {
  const id = `${scan.owner}/${scan.digest ?? scan.image}`;
  return { key: id, cells: [h('code', { title: `${scan.image}\n${scan.digest ?? ''}` }, shortImage(scan.image)), h('span', { 'data-test': 'scan-status' }, status(scan)), counts(scan), scan.attempted_at ? when(scan.attempted_at) : '', scan.used_by.join(', '),
    h('span.tools', detailsButton(scan), scanAgain.button({ ...scan, id }, { kind: 'quiet' }))] };
}

/** A part of an image's view. */
export function imageScan(image) {
  const scan = scans().value?.items.find(other => other.digest === image.digest && other.owner === image.namespace), subject = { id: image.digest, image: image.name, owner: image.namespace };
  return scanner() && h('section', { 'data-test': 'image-scan' }, headerBar(h('h3', 'Vulnerabilities'), scan && detailsButton(scan), buttons([scanAgain, saveSBOM], subject, { kind: 'quiet' })),
    !isOn() ? h('p.dim', anchor('#/scans', 'Image scanning'), ' is off.') : scan ? h('p', status(scan), counts(scan) && `: ${counts(scan)}`) : h('p.dim', 'The image has not been scanned.'));
}

const scanTable = ({ items }) => (items.length ? [
  small(['Image', 'Status', 'Findings', 'Last scan', 'Used by', ''], items.toSorted((one, other) => order(one) - order(other)).slice(0, ROWS_MAX).map(row), 'Scans'),
  items.length > ROWS_MAX && h('p.dim', prose('`hivemind image scan ls` lists the remaining images.'))] : empty('No images are in use or scanned.'));

export const scanList = () => [imageTabs('scans'), h('div.page', { 'data-test': 'scans' },
  headerBar(h('h1', 'Scans'), scanner() && buttons([stopScanner, setScanner, scanOther])),
  scanner()?.isOff && proseNote('warn', 'Image scanning is off.'), loaded(scans(), scanTable))];
