// The body of a function: texts with less contrast than 4.5, by the colours that the browser computes.
document.querySelectorAll('details').forEach((fold) => { fold.open = true; });
const numbers = (color) => color.match(/[\d.]+/g).map(Number);
const light = (color) => {
    const [r, g, b] = numbers(color).map((one) => one / 255).map((one) => one <= 0.04045 ? one / 12.92 : ((one + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
};
const solid = (color) => color.startsWith('rgb') && (numbers(color)[3] ?? 1) > 0;
const behind = (one) => {
    const shape = one.closest('svg') && one.parentElement.querySelector(':scope > rect');
    if (shape) return getComputedStyle(shape).fill;
    for (let up = one; up; up = up.parentElement) {
        const color = getComputedStyle(up).backgroundColor;
        if (solid(color)) return color;
    }
    return 'rgb(255, 255, 255)';
};
const weak = new Set();
let texts = 0;
for (const one of document.querySelectorAll('body *')) {
    const own = [...one.childNodes].some((node) => node.nodeType === 3 && node.data.trim());
    if (!own || !one.getClientRects().length || one.matches('script, title')) continue;
    texts += 1;
    const style = getComputedStyle(one);
    const pair = [light(one.closest('svg') ? style.fill : style.color), light(behind(one))].sort((a, b) => b - a);
    const contrast = (pair[0] + 0.05) / (pair[1] + 0.05);
    if (contrast < 4.5) weak.add(one.tagName + '.' + (one.getAttribute('class') ?? '') + ' in ' + one.parentElement.getAttribute('class') + ' ' + contrast.toFixed(2));
}
return { weak: [...weak], enough: texts > 60, page: getComputedStyle(document.body).backgroundColor };
