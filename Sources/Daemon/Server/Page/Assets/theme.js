// SPDX-License-Identifier: Apache-2.0
// Before the first paint, so that nothing flashes: what was chosen here, else what the system says.
try {
  const chosen = localStorage.getItem('theme');
  if (chosen === 'light' || chosen === 'dark') document.documentElement.dataset.theme = chosen;
} catch { /* Without storage the system decides. */ }
