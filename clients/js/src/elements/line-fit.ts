// A line of avatars does not wrap, so that a long text beside it cannot squeeze it. CSS cannot tell that from a lack of space.

import { coalesce } from "../common/coalesce.js";

const lines = new Set<HTMLElement>();
let resizes: ResizeObserver | undefined;

/** Gives the class `tight` to each line whose wrapping ends an overflow. All change together, because a table's rows share a column. */
const fitLines = coalesce(() => {
  const toggle = (some: HTMLElement[], isTight: boolean) => some.forEach(line => line.classList.toggle("tight", isTight));
  toggle([...lines], false);
  const before = new Map([...lines].map(line => [line, countOverflows(line)]));
  const overflowing = [...lines].filter(line => before.get(line));
  toggle(overflowing, true);
  toggle(overflowing.filter(line => countOverflows(line) >= before.get(line)!), false);
}, run => requestAnimationFrame(run));

/** Keeps a line fitted while `isShown` is true. Test environments such as jsdom have no ResizeObserver. */
export function fitLine(line: HTMLElement, isShown: boolean): void {
  if (isShown && !lines.has(line) && typeof ResizeObserver !== "undefined") {
    lines.add(line);
    (resizes ??= new ResizeObserver(fitLines)).observe(line);
    addEventListener("resize", fitLines);
    fitLines();
  } else if (!isShown && lines.delete(line)) {
    resizes!.unobserve(line);
  }
}

/** How often a box sticks out of its parent, from the last avatar upwards. Unlike `scrollWidth`, that ignores the rest of the page. */
function countOverflows(line: Element): number {
  const boxes: DOMRect[] = [];
  for (let element = line.lastElementChild; element; element = element.parentElement ?? (element.parentNode as ShadowRoot).host) {
    boxes.push(...Array.from(element.getClientRects()));
  }

  return boxes.slice(1).filter(({ left, right }, index) => boxes[index]!.left < left - 1 || boxes[index]!.right > right + 1).length;
}
