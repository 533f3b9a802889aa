import { boxesOf, distanceTo, nearestCharacter } from "./characters.js";
import { closest, contains, type ContentIndex, CONTROLS, type Entry, hasIdIn, pathOf } from "./content-index.js";
import { findNumberedLines } from "./form-lines.js";
import { page } from "./page.js";
import { MARKS_MAX, NEIGHBORS, type RowAnchor, Rows } from "./rows.js";

const CLICKABLE = `${CONTROLS}, a`;
const ROWS = "tr, li, dialog, [role=row]";
const SCALE = 10_000;

// Between two lines or words, a pointer stays with the text. Otherwise it would jump around on a page that wraps differently.
const SNAP_PX = 8;
const PARAGRAPH_ENTRIES_MAX = 100;

// Bounds the work for an anchor that names a frequent text as its landmark.
const LANDMARKS_MAX = 4;

/**
 * What a pointer is on, in integers. Many targets can have one checksum, such as the Delete buttons of a table. So an anchor also names a
 * landmark: a nearby text that the sender has only once, such as the row's title. Their common ancestor is `levels` above the landmark, and
 * has `count` such targets, of which `ordinal` selects one. `x` and `y` are relative to the character or element, from 0 to `SCALE`.
 */
export type Anchor = [
  target: number, landmark: number, levels: number, needsLandmark: number, ordinal: number, count: number,
  character: number, x: number, y: number,
];

/** The members that `anchored` adds to a cursor's payload. */
export interface Anchors {
  anchor: Anchor;
  row?: RowAnchor | undefined;
}

/** Matches nothing. Without any anchor, a receiver would use the position instead. */
const NOWHERE: Anchors = { anchor: [0, 0, 0, 0, 0, 0, 0, 0, 0] };

/** Where an anchor points in this page's viewport. */
export interface Located {
  element: Entry;
  clientX: number;
  clientY: number;
}

/** The boxes that clip each element. Cursors share most of their ancestors, so these are measured once per frame. */
export type Clips = Map<Entry, DOMRect[]>;

const areIntegers = (value: unknown, min: number, max = min): boolean =>
  Array.isArray(value) && value.length >= min && value.length <= max && value.every(item => Number.isInteger(item) && item >= 0);

/** Checks what another user has sent. */
export const areValid = ({ anchor, row }: Anchors): boolean =>
  areIntegers(anchor, 9) && Math.max(anchor[7], anchor[8]) <= SCALE && (row === undefined
    || (Array.isArray(row) && row.length === 3
      && areIntegers(row[0], 4) && areIntegers(row[1], NEIGHBORS.length) && areIntegers(row[2], 1, MARKS_MAX)));

// What is known about one state of a page, which lasts a few seconds at most. A pointer stays on its target for many frames.
const caches = new WeakMap<Entry[], { rows?: Rows; numberedLines?: Set<Entry>; targets: Map<string, Entry | undefined> }>();
const cacheOf = ({ entries }: ContentIndex) => caches.get(entries) ?? caches.set(entries, { targets: new Map() }).get(entries)!;
const rowsOf = (index: ContentIndex): Rows => (cacheOf(index).rows ??= index.budget.spend(() => new Rows(index.entries)));

function isInNumberedLine(index: ContentIndex, target: Entry | undefined): boolean {
  const lines = (cacheOf(index).numberedLines ??= index.budget.spend(() => findNumberedLines(index.entries)));
  return pathOf(target).some(entry => lines.has(entry));
}

/** Describes what is at a point of the viewport. */
export function anchorAt(index: ContentIndex, x: number, y: number): Anchors {
  index.refresh(true);
  const element = index.at(x, y) ?? index.entries[0]!;
  const target = textNear(index, element, x, y) ?? element;
  if (isInNumberedLine(index, target)) {
    return NOWHERE;
  }

  const character = target.node instanceof Text ? nearestCharacter(target.node, x, y) : 0;
  const { left, top, width, height } = boxOf(target, character) ?? new DOMRect();

  // A row's button is never that of another row, even if each user sees only one.
  const row = closest(closest(target, CLICKABLE), ROWS);
  const [landmark, scope] = findLandmark(index, row ?? target);
  const equals = index.find(target.checksum);
  const inScope = index.findIn(scope, target.checksum);
  const needsLandmark = (scope === row && !hasIdIn(row, target)) || inScope.length < equals.length;
  const anchor: Anchor = [
    target.checksum, landmark.checksum, pathOf(landmark).indexOf(scope), Number(needsLandmark),
    inScope.indexOf(target), inScope.length, character, toScale((x - left) / width), toScale((y - top) / height),
  ];
  return { anchor, row: rowsOf(index).anchorOf(target) };
}

/** Undefined if the anchor's target is missing, ambiguous, hidden, or scrolled out of its container. */
export function locate(index: ContentIndex, anchors: Anchors, clips: Clips): Located | undefined {
  index.refresh();
  let target = findTarget(index, anchors);
  if (target && !target.node.isConnected) {
    index.refresh(true);
    target = findTarget(index, anchors);
  }

  const [, , , , , , character, x, y] = anchors.anchor;
  const box = target && boxOf(target, character);
  if (!target || !box) {
    return undefined;
  }

  // On the very edge, rounding could select the neighbor.
  const offset = (scaled: number, length: number) => Math.max(1, Math.min((scaled / SCALE) * length, length - 1));
  const [clientX, clientY] = [box.left + offset(x, box.width), box.top + offset(y, box.height)];
  const element = target.node instanceof Text ? target.parent! : target;
  return clipsOf(element, clips).every(clip => isInside(clip, clientX, clientY)) ? { element, clientX, clientY } : undefined;
}

/** Whether something else is at the point, such as a dialog, or a button where the sender has empty space. Slow in a large page. */
export function isCovered(index: ContentIndex, { element, clientX, clientY }: Located): boolean {
  // Browsers hit-test only the viewport.
  if (!isInside(new DOMRect(0, 0, innerWidth, innerHeight), clientX, clientY)) {
    return (element.node as Element).checkVisibility?.() === false;
  }

  const topmost = index.at(clientX, clientY);
  return !topmost || !contains(element, topmost) || closest(topmost, CLICKABLE) !== closest(element, CLICKABLE);
}

function textNear(index: ContentIndex, element: Entry, x: number, y: number): Entry | undefined {
  const isParagraph = element.end - element.start < PARAGRAPH_ENTRIES_MAX;
  const isInline = ({ node }: Entry) => getComputedStyle(node as Element).display === "inline";
  return index.entries.slice(element.start, element.end)
    .filter(({ node, parent }) => node instanceof Text && (parent === element || (isParagraph && isInline(parent!))))
    .map(entry => ({ entry, distance: distanceTo(entry.node as Text, x, y) }))
    .filter(({ distance }) => distance <= SNAP_PX)
    .sort((a, b) => a.distance - b.distance)[0]?.entry;
}

/** The first unique text in the nearest ancestor that has one, or else the root. */
function findLandmark(index: ContentIndex, from: Entry): [landmark: Entry, scope: Entry] {
  const isLandmark = (entry: Entry) => entry !== from && entry.node instanceof Text && index.find(entry.checksum).length === 1;
  for (const scope of pathOf(from).slice(0, -1)) {
    const landmark = index.entries.slice(scope.start, scope.end).find(isLandmark);
    if (landmark) {
      return [landmark, scope];
    }
  }

  return [index.entries[0]!, index.entries[0]!];
}

function findTarget(index: ContentIndex, { anchor, row }: Anchors): Entry | undefined {
  const [{ targets }, id] = [cacheOf(index), `${anchor.slice(0, 6)} ${row}`];
  if (!targets.has(id)) {
    const target = row ? rowsOf(index).find(row, () => findByLandmark(index, anchor)) : findByLandmark(index, anchor);
    targets.set(id, isInNumberedLine(index, target) ? undefined : target);
    if ((row || anchor[0] === NOWHERE.anchor[0]) && !targets.get(id)) {
      const advice = "Its row is ambiguous, missing or has other texts on this page. Give each row an ID with data-presence-anchor.";
      page.log.failure("Showing a cursor", new Error(advice), { isObserved: false });
    }
  }

  return targets.get(id);
}

function findByLandmark(index: ContentIndex, [target, landmark, levels, needsLandmark, ordinal, count]: Anchor): Entry | undefined {
  const [equals, landmarks] = [index.find(target), index.find(landmark).slice(0, LANDMARKS_MAX)];
  const scopes = [...new Set(landmarks.flatMap(entry => pathOf(entry)[levels] ?? []))];
  const inScope = landmarks.length > 0 || needsLandmark ? scopes.flatMap(scope => index.findIn(scope, target)) : equals;
  return inScope.length === count ? inScope[ordinal] : undefined;
}

/** Stops at an element that can escape from its containers, such as a menu. */
function clipsOf(entry: Entry, clips: Clips): DOMRect[] {
  if (!clips.has(entry)) {
    const element = entry.node as Element;
    const { overflowY, position } = getComputedStyle(element);
    const outer = entry.parent && position !== "absolute" && position !== "fixed" ? clipsOf(entry.parent, clips) : [];
    clips.set(entry, overflowY === "visible" ? outer : [...outer, element.getBoundingClientRect()]);
  }

  return clips.get(entry)!;
}

const boxOf = ({ node }: Entry, character: number): DOMRect | undefined =>
  (node instanceof Text ? boxesOf(node, character) : node.getClientRects())[0];

const isInside = ({ left, right, top, bottom }: DOMRect, x: number, y: number): boolean => x >= left && x < right && y >= top && y < bottom;

const toScale = (fraction: number): number => Math.round(Math.min(Math.max(fraction || 0, 0), 1) * SCALE);
