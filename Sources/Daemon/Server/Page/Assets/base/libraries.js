// SPDX-License-Identifier: Apache-2.0
// Loads the third-party libraries that the daemon embeds (libraries.c). They are classic scripts, which define globals.

const loading = new Map();

function load(name) {
  const isStyle = name.endsWith('.css'), path = `/page/${name}`;
  return new Promise((done, fail) => {
    const node = Object.assign(document.createElement(isStyle ? 'link' : 'script'), isStyle ? { rel: 'stylesheet', href: path } : { src: path });
    node.onload = done;
    node.onerror = () => {
      node.remove();
      loading.delete(name);
      fail(new Error(`Cannot load \`${name}\` from the node.`));
    };
    // In front, so that the rules of app.css win.
    document.head.prepend(node);
  });
}

/** Loads each file once. After a failure, the next call tries again. */
export function loadLibraries(...names) {
  for (const name of names) if (!loading.has(name)) loading.set(name, load(name));
  return Promise.all(names.map(name => loading.get(name)));
}
