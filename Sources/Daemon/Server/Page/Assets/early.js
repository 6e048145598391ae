// SPDX-License-Identifier: Apache-2.0
// The first questions to the node, sent while the other modules are still on their way. It comes before them and needs none.

/** Where the lists are that every view draws from. */
export const lists = { app: '/v1/apps', task: '/v1/tasks', node: '/v1/nodes', volume: '/v1/volumes', job: '/v1/jobs?installations=true', cron: '/v1/crons' };

/**
 * Half of a login, sent with every question. The other half is a cookie, which a browser sends to all ports of a machine, and so to
 * apps; this one is in the storage of this page, which no other port reads.
 */
let held = '';
export const proof = () => {
  try { return localStorage.getItem('login') || held || '1'; } catch { return held || '1'; }
};
export function keepProof(word) {
  held = word;
  try { localStorage.setItem('login', word); } catch { /* It holds until the page is closed. */ }
}
// A link that logs in leads here with it.
const given = /^#login=(\w+)$/.exec(location.hash)?.[1];
const earlier = proof();
if (given) {
  keepProof(given);
  history.replaceState(null, '', location.pathname);
}

const answers = new Map();
function begin(path) {
  const answer = fetch(path, { headers: { 'X-Hivemind-Page': proof() }, credentials: 'same-origin', cache: 'no-store' });
  answer.catch(() => { /* Whoever takes it is told. */ });
  answers.set(path, answer);
  return answer;
}

/** The answer that was asked for here, once; nil for all others. */
export function early(path) {
  const answer = answers.get(path);
  answers.delete(path);
  return answer;
}

// Who is not logged in is asked for a token, and gets no lists.
begin('/v1/whoami?endpoints=true').then(answer => {
  if (answer.ok) Object.values(lists).forEach(begin);
  // Any page can link here with a wrong half, which must not end the login.
  if (given && answer.status === 401 && earlier !== '1' && earlier !== given) {
    keepProof(earlier);
    location.reload();
  }
}, () => {});
