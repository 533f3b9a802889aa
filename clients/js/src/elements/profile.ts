import type { PresenceUser } from "../common/types.js";
import { page } from "./page.js";
import type { ElementUser } from "./types.js";

// White text has a contrast of at least 4.5 on each.
const COLORS = [
  "#0b7ba5", "#2563eb", "#cc2b7a", "#15803d", "#8b45e0", "#c2500f", "#0d8073", "#d1344b", "#9a6a04", "#4d7c0f", "#b52fc4", "#5b57e6",
];

/** Reads what to show from the enricher's fields, and otherwise from the metas. Any of them can have the wrong type. */
export function toElementUser(user: PresenceUser): ElementUser {
  const { key, metas } = user;
  const status = statusOf(user);
  return {
    key,
    name: toLabel(valuesOf(user, "name")[0] ?? "") || toLabel(key) || "?",
    avatar: allowedUrlOf(valuesOf(user, "avatar")[0]),
    activities: activitiesOf(user),
    color: colorOf(key),
    metas,
    ...(status && { status }),
  };
}

export const activitiesOf = (user: PresenceUser): string[] => [...new Set(valuesOf(user, "activity").map(toLabel))].filter(isText).sort();

const valuesOf = (user: PresenceUser, field: string): string[] =>
  isText(user[field]) ? [user[field]] : user.metas.map(meta => meta[field]).filter(isText);

/** Only `true` counts, because an application can have its own `idle`, such as a number of seconds. */
function statusOf(user: PresenceUser): ElementUser["status"] {
  const flagsOf = (field: string) => (typeof user[field] === "boolean" ? [user] : user.metas).map(source => source[field] === true);
  const idle = flagsOf("idle");
  return flagsOf("doNotDisturb").includes(true) ? "busy" : idle.length > 0 && idle.every(Boolean) ? "away" : undefined;
}

const isText = (value: unknown): value is string => typeof value === "string" && value.trim() !== "";

/** One line of at most 100 characters, without the controls that would reverse the text after it. */
const toLabel = (text: string): string => /^.{0,100}/u.exec(text.replace(/\p{Bidi_Control}/gu, "").replace(/\s+/g, " ").trim())![0];

/** Uses the FNV-1a hash, folded because its low bits are poorly mixed. */
function colorOf(key: string): string {
  const hash = Array.from(key).reduce((sum, character) => Math.imul(sum ^ character.codePointAt(0)!, 0x01000193), 0x811c9dc5);
  return COLORS[((hash ^ (hash >>> 16)) >>> 0) % COLORS.length]!;
}

function tryParseUrl(text: string): URL | undefined {
  try {
    return new URL(text, document.baseURI);
  } catch {
    return undefined;
  }
}

/** A picture's host learns who is looking, so a user must not be able to choose any host. */
function allowedUrlOf(text: string | undefined): string | undefined {
  const url = text && tryParseUrl(text);
  if (!url) {
    return undefined;
  }

  const { href, origin, protocol } = url;
  if (origin !== "null" && [location.origin, ...page.settings.imageOrigins].some(allowed => allowed === origin || allowed === "*")) {
    return href;
  }

  const advice = origin === "null" ? `Expected an http or https URL, not ${protocol}` : `To allow ${origin}, add it to imageOrigins.`;
  page.log.failure("Loading an avatar", new Error(advice), { isObserved: false });
  return undefined;
}
