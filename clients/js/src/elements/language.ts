const RIGHT_TO_LEFT = /[\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}\p{sc=Adlam}]/u;
const ALPHABETIC = /^[\d\p{Cased}\p{sc=Arabic}\p{sc=Hebrew}]/u;

// Approximates a grapheme for Firefox before 125: a flag, or a character with its marks, skin tone and joined emoji.
const CHARACTER = /^(\p{RI}{2}|.)(\p{M}|\p{EMod}|\u200d.)*/su;
const UNITS = [["year", 31_536_000], ["month", 2_628_000], ["day", 86_400], ["hour", 3600], ["minute", 60]] as const;

/** The language of the nearest `lang` attribute. Without a valid one, it is that of the default strings. */
export function localeOf(element: Element): string {
  const tag = element.closest("[lang]")?.getAttribute("lang");
  const root = element.getRootNode();
  try {
    return tag ? Intl.getCanonicalLocales(tag.replace("_", "-"))[0]! : root instanceof ShadowRoot ? localeOf(root.host) : "en";
  } catch {
    return "en";
  }
}

export const formatList = (items: readonly string[], locale: string): string => new Intl.ListFormat(locale).format(items);

/** Returns undefined for less than a minute. */
export function formatAgo(time: Date, locale: string): string | undefined {
  const seconds = (Date.now() - time.getTime()) / 1000;
  const unit = UNITS.find(([, length]) => seconds >= length);
  return unit && new Intl.RelativeTimeFormat(locale).format(-Math.floor(seconds / unit[1]), unit[0]);
}

/** Builds a sentence from names. If it has right-to-left text, the names are isolated, so that they cannot reorder it. */
export function withNames(names: readonly string[], toSentence: (names: readonly string[]) => string): string {
  const sentence = toSentence(names);
  return RIGHT_TO_LEFT.test(sentence) ? toSentence(names.map(name => `\u2068${name}\u2069`)) : sentence;
}

/** The first characters of the first and the last word. A syllable or an ideograph fills the circle alone. */
export function initialsOf(name: string, locale: string): string {
  const words = name.replace(/(?!^)\(.*\)/, "").match(/[\p{L}\p{N}]\S*/gu) ?? [name];
  const [first = "", last = ""] = [words[0], words.slice(1).at(-1)].map(word => word && firstCharacterOf(word.toLocaleUpperCase(locale)));

  // The zero-width non-joiner keeps two Arabic letters from forming a word.
  return ALPHABETIC.test(first) && ALPHABETIC.test(last) ? `${first}${RIGHT_TO_LEFT.test(first) ? "\u200c" : ""}${last}` : first;
}

const firstCharacterOf = (word: string): string =>
  Intl.Segmenter ? new Intl.Segmenter().segment(word).containing(0)!.segment : CHARACTER.exec(word)![0];
