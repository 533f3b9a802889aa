import { type Entry, hasIdIn, pathOf, RECORD } from "./content-index.js";
import { areCompatible, DIGIT_CLASS, HAS_DIGITS, markOf } from "./marks.js";

const ROWS = `[role=row], [role=listitem], [${RECORD}]`;
export const MARKS_MAX = 32;
export const NEIGHBORS = [-8, -7, -6, -5, -4, -3, -2, -1, 1, 2, 3, 4, 5, 6, 7, 8];
const SHARED_NEIGHBORS_MIN = 7;

// If a smaller share of a list is distinct without its numbers, a record that a page lacks is likely to have a lookalike there.
const DISTINCT_SHARE_MIN = 0.97;

/** One record of a list, such as a table row or a card. */
interface Row {
  readonly entry: Entry;
  readonly marks: number[];

  /** One bit for each mark, which rules out most other rows quickly. */
  readonly bits: number;
  readonly list: { rows: Row[]; isExplicit: boolean; hasLookalikes?: boolean };
  index: number;
}

/**
 * The row that a pointer is in. It has `count` entries with the target's `key`, of which `ordinal` selects one. `neighbors` has a part of
 * one mark for each of `NEIGHBORS`, or 0 where the list has ended. They must agree too if the row's `marks` do not identify it.
 */
export type RowAnchor = [[key: number, ordinal: number, count: number, needsNeighbors: number], neighbors: number[], marks: number[]];

/** Recognizes a record by its texts, in lists that users scroll, sort and filter differently. It describes one state of a page. */
export class Rows {
  readonly #entries: readonly Entry[];

  // For each entry, the mark of its text or the checksum of its element.
  readonly #keys: number[] = [];
  readonly #rows: Row[] = [];
  readonly #byEntry = new Map<Entry, Row>();

  constructor(entries: readonly Entry[]) {
    this.#entries = entries;
    const [marks, marksBefore, lists] = [[] as number[], [0], new Map<string, Row["list"]>()];
    for (const entry of entries) {
      const key = entry.tag ? entry.checksum : markOf(entry);
      this.#keys.push(key);
      marksBefore.push(key && !entry.tag ? marks.push(key) : marks.length);
    }

    for (const entry of entries) {
      const { tag, parent, start, end } = entry;
      const [node, first, last] = [entry.node as Element, marksBefore[start]!, marksBefore[end]!];
      if (parent && tag && tag !== "td" && last > first) {
        // Other elements are rows if they are short, and have siblings like them. A class can contain an ID.
        const isExplicit = tag === "tr" || tag === "li" || node.matches(ROWS);
        if (isExplicit || (last - first < MARKS_MAX && !node.matches("[role$=cell]"))) {
          const id = parent.start + tag + (isExplicit || [node.classList[0]?.replace(/\d/g, ""), node.firstElementChild?.localName]);
          const [list, own] = [lists.get(id) ?? { rows: [], isExplicit }, marks.slice(first, Math.min(last, first + MARKS_MAX))];
          lists.set(id, list);
          list.rows.push({ entry, marks: own, bits: bitsOf(own), list, index: 0 });
        }
      }
    }

    for (const { rows, isExplicit } of lists.values()) {
      // The panels of a layout can have one class too, but rarely one size.
      if (isExplicit || countDistinct(rows, ({ entry }) => entry.end - entry.start) < rows.length) {
        // A virtualized grid appends the rows that it adds at the top.
        if (positionOf(rows[0]!)) {
          rows.sort((a, b) => positionOf(a) - positionOf(b));
        }

        rows.forEach((row, index) => {
          row.index = index;
          this.#rows.push(row);
          this.#byEntry.set(row.entry, row);
        });
      }
    }
  }

  /** Undefined outside of rows, and in a record that has an ID. */
  anchorOf(target: Entry): RowAnchor | undefined {
    const row = this.#rowOf(target);
    if (!row || hasIdIn(row.entry, target)) {
      return undefined;
    }

    // A paragraph is no record, and its numbers can differ between users.
    if (!row.list.isExplicit && row.marks.length === 1 && !hasLookalikes(row)) {
      return undefined;
    }

    const key = this.#keys[target.start]!;
    const equals = this.#findIn(row, key);
    const isRepeated = this.#findCompatible(row.marks).some(other => other !== row && this.#findIn(other, key).length > 0);
    const neighbors = NEIGHBORS.map(offset => {
      const neighbor = row.list.rows[row.index + offset];
      const distinct = neighbor?.marks.filter(mark => !row.marks.includes(mark));
      return distinct ? partOf(distinct.find(mark => mark & HAS_DIGITS) ?? distinct[0] ?? neighbor!.marks[0]!) : 0;
    });
    return [[key, equals.indexOf(target), equals.length, Number(isRepeated || hasLookalikes(row))], neighbors, row.marks];
  }

  /** @param findLikely Finds the target by its landmark, which decides only between equal rows of different lists. */
  find([[key, ordinal, count, needsNeighbors], neighbors, marks]: RowAnchor, findLikely: () => Entry | undefined): Entry | undefined {
    let rows = this.#findCompatible(marks).filter(row =>
      (!(needsNeighbors || hasLookalikes(row)) || hasNeighbors(row, neighbors)) && this.#findIn(row, key).length === count);
    if (rows.length > 1) {
      const list = this.#rowOf(findLikely())?.list;
      rows = rows.filter(row => row.list === list && row.marks.length === marks.length);
    }

    return rows.length === 1 ? this.#findIn(rows[0]!, key)[ordinal] : undefined;
  }

  /** Prefers an outer row, because the lines and tags in a card repeat too. */
  #rowOf(target: Entry | undefined): Row | undefined {
    const rows = pathOf(target).flatMap(entry => this.#byEntry.get(entry) ?? []);
    return rows.filter(row => row.marks.length < MARKS_MAX).at(-1) ?? rows[0];
  }

  #findCompatible(marks: number[]): Row[] {
    const bits = bitsOf(marks);
    return this.#rows.filter(row => ((bits & ~row.bits) === 0 || (row.bits & ~bits) === 0) && areCompatible(row.marks, marks));
  }

  #findIn(row: Row, key: number): Entry[] {
    const { start, end } = row.entry;
    return this.#entries.slice(start, end).filter(entry => this.#keys[entry.start] === key && this.#rowOf(entry) === row);
  }
}

const bitsOf = (marks: number[]): number => marks.reduce((bits, mark) => bits | (1 << (mark % 31)), 0);
const partOf = (mark: number): number => (mark & 0xff) + 1;
const positionOf = ({ entry }: Row): number => Number((entry.node as Element).getAttribute("aria-rowindex"));
const countDistinct = (rows: Row[], toValue: (row: Row) => unknown): number => new Set(rows.map(toValue)).size;
const hashWithoutNumbers = ({ marks }: Row): number => marks.reduce((hash, mark) => Math.imul(hash, 31) + (mark | DIGIT_CLASS), 0);

const hasLookalikes = ({ list }: Row): boolean =>
  (list.hasLookalikes ??= countDistinct(list.rows, hashWithoutNumbers) < DISTINCT_SHARE_MIN * list.rows.length);

/** Either list can end sooner, because a page renders only a part of it. */
function hasNeighbors({ list, index }: Row, parts: number[]): boolean {
  let [shared, hasSameEnds] = [0, true];
  return parts.every((part, slot) => {
    const neighbor = list.rows[index + NEIGHBORS[slot]!];
    hasSameEnds &&= !neighbor === !part;
    shared += neighbor && part ? 1 : 0;
    return !neighbor || !part || neighbor.marks.some(mark => partOf(mark) === part);
  }) && (shared >= SHARED_NEIGHBORS_MIN || hasSameEnds);
}
