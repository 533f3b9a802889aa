// Measures the characters of a text. As in its checksum, spaces do not count, and a number is one character.

const cache = new WeakMap<Text, { data: string; characters: RegExpExecArray[] }>();

// Shared, because the browser updates every range on each change of the page, until it is collected.
let range: Range | undefined;

/** The boxes of the characters from `first` to `last`, one for each line. Empty if they do not exist or are not rendered. */
export function boxesOf(text: Text, first: number, last = first): DOMRect[] {
  const { [first]: start, [last]: end } = charactersOf(text);
  if (!start || !end) {
    return [];
  }

  range ??= new Range();
  range.setStart(text, start.index);
  range.setEnd(text, end.index + end[0].length);
  return Array.from(range.getClientRects()).filter(box => box.width > 0);
}

/** In pixels, from a point of the viewport. */
export function distanceTo(text: Text, x: number, y: number, first = 0, last = charactersOf(text).length - 1): number {
  return boxesOf(text, first, last)
    .map(({ left, right, top, bottom }) => Math.hypot(Math.max(left - x, 0, x - right), Math.max(top - y, 0, y - bottom)))
    .reduce((least, distance) => Math.min(least, distance), Infinity);
}

/** A binary search, because the browsers' caret functions differ for shadow roots and for text that cannot be selected. */
export function nearestCharacter(text: Text, x: number, y: number): number {
  let [first, last] = [0, charactersOf(text).length - 1];
  while (first < last) {
    const middle = (first + last) >> 1;
    const isInFirstHalf = distanceTo(text, x, y, first, middle) <= distanceTo(text, x, y, middle + 1, last);
    [first, last] = isInFirstHalf ? [first, middle] : [middle + 1, last];
  }

  return first;
}

function charactersOf(text: Text): RegExpExecArray[] {
  const { data } = text;
  if (cache.get(text)?.data !== data) {
    cache.set(text, { data, characters: [...data.matchAll(/\p{N}+|\S\p{M}*/gu)] });
  }

  return cache.get(text)!.characters;
}
