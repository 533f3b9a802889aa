// The server's HTTP API, and the demonstration sign-in. The user is stored per tab, so one browser can act as several users.

// Without it, one request to a frozen node would hold up all later messages.
const TIMEOUT_MS = 15_000;

// The token has expired, the request has timed out, or a rate limit applies.
const TEMPORARY_CLIENT_ERRORS = [401, 408, 429];

/** The server has rejected the request, so a retry would fail too. After any other error, the request may have succeeded. */
export class RejectedError extends Error {}

let latest = { token: "", reuseUntil: 0 };

export const getSignedInUserId = (): string | null => sessionStorage.getItem("userId");

/** Returns the user's ID. */
export async function signIn(name: string): Promise<string> {
  const { userId } = await requestToken(name);
  sessionStorage.setItem("name", name);
  sessionStorage.setItem("userId", userId);
  return userId;
}

export function signOut(): void {
  sessionStorage.clear();
  location.reload();
}

export async function getNewToken(): Promise<string> {
  return (await requestToken(sessionStorage.getItem("name")!)).token;
}

/** Calls the API as the signed-in user. */
export async function callApi<T = void>(method: string, path: string, body?: object): Promise<T> {
  const token = Date.now() < latest.reuseUntil ? latest.token : await getNewToken();
  return fetchJson(method, path, body, { Authorization: `Bearer ${token}` });
}

async function requestToken(name: string): Promise<{ userId: string; token: string }> {
  const result = await fetchJson<{ userId: string; token: string; expiresInSeconds: number }>("POST", "demo-token", { name });
  latest = { token: result.token, reuseUntil: Date.now() + (result.expiresInSeconds * 1000) / 2 };
  return result;
}

async function fetchJson<T>(method: string, path: string, body?: object, headers?: Record<string, string>): Promise<T> {
  const response = await fetch(`/api/${path}`, {
    method,
    headers: { "Content-Type": "application/json", ...headers },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch((cause: unknown) => {
    throw new Error("The server does not respond.", { cause });
  });
  const json: unknown = response.headers.get("Content-Type")?.includes("json") ? await response.json() : undefined;
  if (!response.ok) {
    const reason = (json as { detail?: string } | undefined)?.detail ?? `The request failed with HTTP status ${response.status}.`;
    const isTemporary = response.status >= 500 || TEMPORARY_CLIENT_ERRORS.includes(response.status);
    throw isTemporary ? new Error(reason) : new RejectedError(reason);
  }

  return json as T;
}
