// SPDX-License-Identifier: Apache-2.0
// The compliance report, and the export of the audit log.
import { get, send } from '../base/api.js';
import { h } from '../base/dom.js';
import { need, renew } from '../base/state.js';
import { plural, prose, state, when } from '../base/words.js';
import { attempt, button, copyable, headerBar, note, refused, save, small, waiting } from '../widgets/parts.js';

const SHOWN = 100;
const results = { failed: { tone: 'bad', word: 'Failed' }, unknown: { tone: 'warn', word: 'Unknown' }, passed: { tone: 'good', word: 'Passed' }, not_applicable: { tone: 'idle', word: 'Not applicable' } };

const download = (label, file, path, query) => button(label, { busy: file, 'data-test': `download-${file.replace('.', '-')}`,
  onclick: () => attempt(file, async () => save(await (await send('GET', path, { query })).blob(), file)) });

const finding = item => note(item.status === 'failed' && ['high', 'critical'].includes(item.severity) ? 'warn' : 'idle',
  h('p', h('b', item.subject), ` · ${item.severity}${item.status === 'unknown' ? ', unknown' : ''} · `, h('code', item.check)), h('p', 'Evidence: ', prose(item.evidence)),
  h('p.dim', item.fix.is_manual ? 'Manual fix: ' : 'Fix: ', prose(item.fix.summary)), item.fix.commands.map(command => copyable(command, 'fix')));

export function compliance() {
  const found = need('compliance', () => get('/v1/compliance'), { every: 60_000 });
  if (!found.value) return refused(found.error) || waiting();
  const { checks, findings, omitted_findings, not_checked, generated_at } = found.value;
  const counts = Object.entries(results).map(([status, { word }]) => `${checks.filter(check => check.status === status).length} ${word.toLowerCase()}`);
  const total = findings.length + omitted_findings;
  return h('section', { 'data-test': 'compliance' }, refused(found.error),
    headerBar(h('p', `${plural(checks.length, 'check')}: ${counts.join(', ')}. Checked `, when(generated_at), '.'),
      button('Check again', { icon: 'restart', 'data-test': 'check-again', onclick: () => renew('compliance') }), download('HTML', 'compliance.html', '/v1/compliance/html'), download('JSON', 'compliance.json', '/v1/compliance')),
    small(['Result', 'Check', 'Rule', 'Findings'], checks.map(check => ({ key: check.id, cells: [state(results[check.status]), h('code', check.id), check.title, `${check.failed + check.unknown}`] })), 'Checks'),
    h('p.dim', `Not checked: ${not_checked.join('; ')}.`),
    h('section', { 'data-test': 'findings' }, h('h2', `Findings (${total})`), findings.slice(0, SHOWN).map(finding), total > SHOWN && h('p.dim', `These are the ${SHOWN} most severe findings. Download the report to see more.`)));
}

export function auditExport() {
  const through = need('audit-retention', () => get('/v1/audit/retention'), { every: 60_000 }).value?.pruned_through;
  return h('header.split', { 'data-test': 'audit-export' }, h('p.dim', through ? `Older entries were pruned. The log is complete after ${through}.` : 'The newest entries. An export has all of them.'),
    h('div.tools', download('Export JSON lines', 'audit.jsonl', '/v1/audit/export'), download('Export CSV', 'audit.csv', '/v1/audit/export', { format: 'csv' })));
}
