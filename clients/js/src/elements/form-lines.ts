import { closest, contains, type Entry, isLeaf, pathOf, RECORD } from "./content-index.js";

const FIELDS = "select, textarea, input:not([type=checkbox], [type=radio], [type=hidden], [type=button], [type=submit], [type=reset])";

interface Lines {
  list: Entry;
  lines: Set<Entry>;
}

/**
 * Finds the repeated lines of forms that only a number or a position tells apart. A page numbers them again when its user removes or moves
 * one, and their values must not be compared, so no anchor can identify them.
 */
export function findNumberedLines(entries: readonly Entry[]): Set<Entry> {
  const leavesOf = ({ start, end }: Entry) => entries.slice(start, end).filter(isLeaf);
  const numbered = new Set<Entry>();
  for (const { list, lines } of findLines(entries)) {
    // These are the cells of a record that has an ID.
    if (closest(list, `[${RECORD}]`) && [...lines].every(line => leavesOf(line).length === 1)) {
      continue;
    }

    const [content, counts] = [entries.slice(list.start, list.end), new Map<number, number>()];
    content.forEach(({ checksum }) => counts.set(checksum, (counts.get(checksum) ?? 0) + 1));
    const isUnique = ({ checksum }: Entry) => counts.get(checksum) === 1;
    const hasName = (entry: Entry) => leavesOf(entry).some(isUnique);

    // A text that few lines have is no name, but an error message or the labels of the first line.
    const areNamed = [...lines].filter(hasName).length > lines.size / 2;
    for (const child of content.filter(({ parent }) => parent === list)) {
      // Without an element around each line, its label and its buttons are siblings of its fields.
      if (lines.has(child) ? !areNamed || !hasName(child) : !areNamed && !hasName(child) && !isUnique(child)) {
        numbered.add(child);
      }
    }
  }

  return numbered;
}

/** Lines are children of one list that contain equal fields. */
function findLines(entries: readonly Entry[]): Iterable<Lines> {
  const [groups, lastFields] = [new Map<string, Lines>(), new Map<number, Entry>()];
  for (const field of entries.filter(entry => entry.tag && isLeaf(entry) && (entry.node as Element).matches(FIELDS))) {
    const previous = lastFields.get(field.checksum);
    lastFields.set(field.checksum, field);
    if (previous) {
      const list = pathOf(field).find(entry => contains(entry, previous))!;
      const lineOf = (entry: Entry) => pathOf(entry).find(({ parent }) => parent === list)!;
      const id = `${list.start} ${field.checksum}`;
      const group = groups.get(id) ?? groups.set(id, { list, lines: new Set() }).get(id)!;
      group.lines.add(lineOf(previous)).add(lineOf(field));
    }
  }

  return groups.values();
}
