// Each function reads one attribute, and throws a TypeError if it is invalid.

import { isValidName, NAME_BYTES_MAX, type NameKind, RESERVED_KEY } from "../common/names.js";

export function invalidAttribute(element: Element, name: string, expected: string): TypeError {
  const value = element.getAttribute(name);
  const problem = value === null ? `Missing attribute ${name}` : `Invalid attribute ${name}=${JSON.stringify(value.slice(0, 100))}`;
  return new TypeError(`${problem} on <${element.localName}>. Expected ${expected}.`);
}

/** Checked here, because the server would reject the query that all rows of a list share. */
export function readName(element: Element, name: string, kind: NameKind): string {
  const value = element.getAttribute(name) ?? "";
  if (!isValidName(kind, value) || value === RESERVED_KEY) {
    throw invalidAttribute(element, name, `a ${kind} of 1 to ${NAME_BYTES_MAX[kind]} bytes, other than ${RESERVED_KEY}`);
  }

  return value;
}

/** A template writes an empty user after a sign-out. */
export const readUser = (element: Element, name: string): string | undefined =>
  (element.getAttribute(name) && readName(element, name, "key")) ?? undefined;

/** Unlike in HTML, "false" is false, because Vue, React 18 and server templates write that. */
export const isSet = (element: Element, name: string): boolean => !/^\s*false\s*$/i.test(element.getAttribute(name) ?? "false");

export function readFlag(element: Element, name: string): boolean {
  if (!["", "true", "false", name].includes(element.getAttribute(name)?.trim().toLowerCase() ?? "")) {
    throw invalidAttribute(element, name, '"true", "false" or no value');
  }

  return isSet(element, name);
}

export function readInteger(element: Element, name: string, max: number, kind = "an integer"): number | undefined {
  const text = element.getAttribute(name)?.trim();
  if (text && !(/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max)) {
    throw invalidAttribute(element, name, `${kind} from 1 to ${max}`);
  }

  return text ? Number(text) : undefined;
}

export function readObject(element: Element, name: string): object | undefined {
  try {
    const value: unknown = JSON.parse(element.getAttribute(name)?.trim() || "null");
    if (typeof value === "object" && !Array.isArray(value)) {
      return value ?? undefined;
    }
  } catch {
    // Reported below.
  }

  throw invalidAttribute(element, name, 'a JSON object, such as {"name":"Ann"}');
}
