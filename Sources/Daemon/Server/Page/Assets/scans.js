// SPDX-License-Identifier: Apache-2.0
// The results of vulnerability scans.
import { ask, at, get, send } from './api.js';
import { h } from './dom.js';
import { attempt, button, empty, facts, field, input, note, open, refused, save, small, waiting } from './parts.js';
import { imageTabs } from './registries.js';
import { may, need, renew } from './state.js';
import { prose, shortImage, state, when } from './words.js';

const SEVERITIES = ['critical', 'high', 'medium', 'low', 'unknown'];
const STATES = { failed: ['bad', 'Scan failed'], vulnerable: ['bad', 'Vulnerable'], outdated: ['warn', 'Outdated database'], unscanned: ['idle', 'Not scanned'], clean: ['good', 'Clean'] };
const ROWS_MAX = 500;

const status = scan => state({ tone: STATES[scan.status]?.[0] ?? 'idle', word: STATES[scan.status]?.[1] ?? scan.status });
const counts = scan => SEVERITIES.filter(name => scan.result?.counts[name]).map(name => `${scan.result.counts[name]} ${name}`).join(', ');
const order = scan => Object.keys(STATES).indexOf(scan.status);

/** The request for the content of this row, even if its tag has moved. */
const requestFor = scan => ({ query: { namespace: scan.owner }, body: { image: scan.digest ? `${scan.image.split('@')[0]}@${scan.digest}` : scan.image } });

const run = (key, request) => attempt(key, () => ask('POST', '/v1/image-scans', request).finally(() => renew('scans')), `Scanned \`${shortImage(request.body.image)}\`.`);

const scanOther = () => open({
  title: 'Scan image', action: 'Scan', test: 'scan-form', form: { image: '' }, ready: form => form.image.trim(),
  body: form => field('Image', input(form, 'image', { autofocus: true, placeholder: 'nginx:1.27', class: 'mono', 'data-test': 'scan-name' }), 'A scan can take a few minutes.'),
  submit: form => { run('scan', { body: { image: form.image.trim() } }); },
});

const saveSBOM = scan => attempt('sbom', async () => save(await (await send('POST', '/v1/images/sbom', requestFor(scan))).blob(), 'sbom.cdx.json'));

const showFindings = row => attempt(`findings/${row.digest}`, async () => {
  const scan = await get(at('image-scans', row.digest), { namespace: row.owner }), { result, findings = [] } = scan;
  open({ title: shortImage(scan.image), wide: true, test: 'findings',
    tools: () => may('operator') && button('Download SBOM', { busy: 'sbom', onclick: () => saveSBOM(scan) }),
    body: () => [scan.error && note('bad', h('p', prose(`The last scan failed: ${scan.error}`))),
      scan.status === 'outdated' && note('warn', h('p', 'The vulnerability database of this scan is outdated, so findings may be missing.')),
      facts([['Status', status(scan)], ['Digest', h('code', scan.digest)], result && ['Scanned', when(result.scanned_at)], result && ['Database updated', when(result.database_updated_at)],
        result && ['Packages', [result.packages, result.os].filter(part => part !== undefined).join(', ')], ['Findings', counts(scan) || null]]),
      findings.length > 0 && small(['Severity', 'ID', 'Package', 'Installed', 'Fixed', 'Title'], findings.map((item, index) => ({ key: index,
        cells: [item.severity, h('code', item.id), item.package_name, item.installed_version, item.fixed_version ?? 'no fix', item.title ?? ''] })), { label: 'Findings' })] });
});

function row(scan, canScan) {
  const key = `scan/${scan.owner}/${scan.digest ?? scan.image}`;
  return { key, cells: [h('code', { title: `${scan.image}\n${scan.digest ?? ''}` }, shortImage(scan.image)), h('span', { 'data-test': 'scan-status' }, status(scan)), counts(scan), scan.attempted_at ? when(scan.attempted_at) : '', scan.used_by.join(', '),
    h('span.tools', scan.attempted_at && button('Details', { kind: 'quiet', 'data-test': `findings-${scan.status}`, onclick: () => showFindings(scan) }),
      canScan && button('Scan', { kind: 'quiet', busy: key, onclick: () => run(key, requestFor(scan)) }))] };
}

export function scanList() {
  const found = need('scans', () => get('/v1/image-scans'), { every: 10_000 });
  const scanner = need('scanner', () => get('/v1/image-scanner').catch(error => { if (error.status !== 404) throw error; return { isOff: true }; }), { every: 30_000 }).value;
  const canScan = scanner && !scanner.isOff && may('operator');
  const items = [...found.value?.items ?? []].sort((one, other) => order(one) - order(other));
  return [imageTabs('scans'), h('div.page', { 'data-test': 'scans' }, h('header.split', h('h1', 'Scans'), canScan && button('Scan image', { icon: 'plus', kind: 'primary', busy: 'scan', 'data-test': 'scan-image', onclick: scanOther })),
    refused(found.error), !found.value && !found.error && waiting(),
    scanner?.isOff && note('warn', h('p', prose('Image scanning is off. An admin turns it on with `hivemind image scanner set`.'))),
    found.value && (items.length ? small(['Image', 'Status', 'Findings', 'Last scan', 'Used by', ''], items.slice(0, ROWS_MAX).map(scan => row(scan, canScan)), { label: 'Scans' }) : empty('No images are in use or scanned.')),
    items.length > ROWS_MAX && h('p.dim', prose('`hivemind image scans` lists the remaining images.')))];
}
