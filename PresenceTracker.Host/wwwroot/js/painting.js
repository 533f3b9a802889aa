// Helpers for all views: render batching, number formats and the colors of nodes.

import { element } from '../rooms/dom.js';

/** Returns a function that schedules paint for the next frame, at most once per gapMs however often it is called. */
export function painter(paint, gapMs) {
    let isScheduled = false;
    let last = -Infinity;
    const run = now => {
        isScheduled = false;
        last = now;
        paint(now);
    };
    return () => {
        if (!isScheduled) {
            isScheduled = true;
            setTimeout(() => requestAnimationFrame(run), Math.max(0, last + gapMs - performance.now()));
        }
    };
}

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

export const number = value => whole.format(value);

export const counted = (count, one, many) => `${number(count)} ${count === 1 ? one : many}`;

/** One decimal below ten and none above, so that the number does not flicker. */
export const rate = value => value < 10 ? short.format(value) : whole.format(value);

export function bytes(value) {
    const units = ['B', 'kB', 'MB', 'GB'];
    let unit = 0;
    while (value >= 1000 && unit < units.length - 1) {
        value /= 1000;
        unit++;
    }

    return `${unit === 0 ? whole.format(value) : rate(value)} ${units[unit]}`;
}

const nodeHues = new Map();

/** The hue of a node, the same in every view. Consecutive nodes are a golden angle apart on the color wheel. */
export function nodeHue(address) {
    if (!nodeHues.has(address)) {
        nodeHues.set(address, Math.round(205 + nodeHues.size * 137.5) % 360);
    }

    return nodeHues.get(address);
}

export function nodeMark(address) {
    const mark = element('i', 'node-mark');
    mark.style.setProperty('--hue', nodeHue(address));
    return mark;
}
