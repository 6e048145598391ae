// SPDX-License-Identifier: Apache-2.0
// Runs in the page: removes what differs between machines and runs, and returns the functions of slow_appearance.py.
export default async function prepare(font) {
  // The default name has the cluster's random ID.
  localStorage.setItem('clusters', JSON.stringify([{ name: 'production', origin: location.origin }]));
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(`*, ::placeholder { font-family: fixed !important; font-synthesis: none !important; text-rendering: geometricPrecision !important; scrollbar-width: none !important; }
    time { display: inline-block; width: 80px; overflow: hidden; white-space: nowrap; vertical-align: top; }`);
  document.adoptedStyleSheets = [sheet];
  document.fonts.add(await new FontFace('fixed', Uint8Array.from(atob(font), letter => letter.charCodeAt(0))).load());
  const { keep } = await import(new URL('base/state.js', document.querySelector('script[src$="early.js"]').src));

  // Browsers write computed colours in different notations. A canvas gives the bytes.
  const canvas = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true });
  function hex(colour) {
    canvas.clearRect(0, 0, 1, 1);
    canvas.fillStyle = colour;
    canvas.fillRect(0, 0, 1, 1);
    const [red, green, blue, alpha] = canvas.getImageData(0, 0, 1, 1).data;
    return alpha > 0 && `#${(alpha < 255 ? [alpha] : [red, green, blue]).map(byte => byte.toString(16).padStart(2, '0')).join('')}`;
  }

  function paintOf(element) {
    const style = getComputedStyle(element);
    const hasText = element.matches('input, select, textarea') || [...element.childNodes].some(node => node.nodeType === Node.TEXT_NODE && node.data.trim());
    const border = ['Top', 'Right', 'Bottom', 'Left'].find(side => parseFloat(style[`border${side}Width`]) > 0);
    return Object.entries({
      text: hasText && `${hex(style.color)}/${Math.round(parseFloat(style.fontSize))}/${style.fontWeight}`,
      fill: hex(style.backgroundColor),
      border: border && hex(style[`border${border}Color`]),
      stroke: element.matches('circle, svg.icon') && style.stroke !== 'none' && hex(style.stroke === 'currentcolor' ? style.color : style.stroke),
      dashes: element.matches('.arc') && parseFloat(style.strokeDasharray),
    }).filter(([, value]) => value).map(pair => pair.join('='));
  }

  /** One line for each element on the screen that paints something: its name, its box, and its colours. */
  const describe = root => [...document.querySelectorAll(`:is(${root}), :is(${root}) *`)].flatMap(element => {
    const { x, y, width, height } = element.getBoundingClientRect();
    const isShown = element.checkVisibility({ visibilityProperty: true, opacityProperty: true }) && width > 1 && height > 1 && x < innerWidth && y < innerHeight;
    const paint = isShown ? paintOf(element) : [];
    return paint.length ? [[[element.localName, ...element.classList].join('.'), [x, y, width, height].map(Math.round).join(), ...paint].join(' ')] : [];
  });
  return { keep, describe };
}
