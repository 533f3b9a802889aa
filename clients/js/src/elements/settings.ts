import { describeUnknown } from "../common/options.js";
import { requireArray } from "../views.js";
import type { ElementOptions, ElementStrings } from "./types.js";

const ENGLISH: Required<ElementStrings> = {
  avatars: "Users here",
  activity: (name, activities) => `${name} is ${activities}`,
  withStatus: (label, status) => `${label} (${status})`,
  more: number => `+${number}`,
  moreLabel: number => `${number} more`,
  moreActivity: (label, activities) => `${label}: ${activities}`,
  listFailed: "Could not load more users",
  online: "Online",
  away: "Away",
  busy: "Busy",
  offline: "Offline",
  lastSeen: ago => `Last seen ${ago}`,
  justSeen: "Last seen just now",
  typing: (names, count) => `${names} ${count === 1 ? "is" : "are"} typing`,
  manyTyping: "Several people are typing",
};

/** Validated options, with their defaults. */
export interface Settings extends ElementOptions {
  url: string | undefined;
  imageOrigins: readonly string[];
  strings: Required<ElementStrings>;
}

export function toSettings({ url, getToken, negotiate, client, imageOrigins = [], strings = {}, ...others }: ElementOptions): Settings {
  const unknown = describeUnknown(others, "url, getToken, negotiate, client, imageOrigins or strings");
  check(!unknown, unknown);
  check(url === undefined || url instanceof URL || (typeof url === "string" && url), `Invalid url '${url}'. Expected the hub's URL.`);
  check(!getToken || typeof getToken === "function", `Invalid getToken (${typeof getToken}). Expected a function that returns the token.`);
  check(!client || client.reconciler, "Invalid client. Expected a PresenceClient.");
  check(!client || !(url || getToken), "The client option cannot be combined with url or getToken. Pass them to your PresenceClient.");
  check(typeof (negotiate ?? false) === "boolean", `Invalid negotiate (${typeof negotiate}). Expected true or false.`);
  check(!client || !negotiate, "The client option cannot be combined with negotiate. Pass a HubConnection to your PresenceClient.");
  requireArray("imageOrigins", imageOrigins);
  for (const [name, value] of Object.entries(strings)) {
    const expected = typeof ENGLISH[name as keyof ElementStrings];
    check(expected !== "undefined", `Unknown string "${name}". Expected one of: ${Object.keys(ENGLISH).join(", ")}.`);
    check(typeof value === expected, `Invalid strings.${name} (${typeof value}). Expected a ${expected}.`);
  }

  const connection = { url: url?.toString(), getToken, negotiate, client };
  return { ...connection, imageOrigins: imageOrigins.map(toOrigin), strings: { ...ENGLISH, ...strings } };
}

function toOrigin(text: string): string {
  const expectation = 'Expected a scheme and a host, such as https://cdn.example.com, or "*".';
  check(/^(\*|\s*https?:\/\/[^/*?#]+\/?\s*)$/i.test(text), `Invalid image origin '${text}'. ${expectation}`);
  return text === "*" ? text : new URL(text).origin;
}

function check(condition: unknown, problem: string | undefined): void {
  if (!condition) {
    throw new TypeError(problem);
  }
}
