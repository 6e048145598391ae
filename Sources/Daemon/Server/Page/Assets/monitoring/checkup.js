// SPDX-License-Identifier: Apache-2.0
// The findings of `hivemind doctor`. A check inspects containers, so it runs only when asked.
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { need, renew } from '../base/state.js';
import { prose } from '../base/words.js';
import { anchor, button, empty, refused, waiting } from '../widgets/parts.js';
import { overviewTabs, subject } from './alerts.js';
import { findingCard } from './timeline.js';

const link = ({ kind, namespace, name }) => name && h('p.dim', anchor(subject({ kind, namespace, name }), `${kind} ${name}`), namespace && namespace !== 'default' && ` in namespace ${namespace}`);

export function checkupPage() {
  const found = need('findings', () => get('/v1/findings')), findings = found.value?.findings.filter(finding => finding.severity !== 'note');
  return [overviewTabs('checkup'), h('div.page', { 'data-test': 'checkup' }, h('header.split', h('h1', 'Checkup'), button('Check again', { 'data-test': 'check-again', onclick: () => renew('findings') })),
    refused(found.error), found.isBusy ? waiting() : findings && [findings.length ? findings.map(finding => findingCard(finding, link(finding.object))) : empty('No problems found.'),
      found.value.unchecked.map(text => h('p.dim', 'Not checked: ', prose(text)))])];
}
