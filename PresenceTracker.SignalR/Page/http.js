// HTTP requests with the tab's API key. The standalone server's pages import this file too.

const READ_TIMEOUT_MS = 5_000;

// A write can wait for other nodes and for the store.
const WRITE_TIMEOUT_MS = 15_000;
const STORAGE_KEY = 'presence-api-key';

/** The server answered with an error. The message is the detail of its problem response. */
export class ApiError extends Error {
    constructor(status, problem) {
        super(problem?.detail ?? problem?.title ?? `The request failed with status ${status}.`);
        this.status = status;
        this.problem = problem;
        this.code = problem?.code;

        // 431 means that the key is too long for a header.
        this.needsKey = status === 401 || status === 431;
        this.isRejection = status >= 400 && status < 500;
    }
}

/** The server did not respond. */
export class UnreachableError extends Error {
}

/** The API key or a user token. A server that needs neither ignores it. Kept for this tab only. */
export const apiKey = {
    get value() {
        return sessionStorage.getItem(STORAGE_KEY) ?? '';
    },
    set value(key) {
        sessionStorage.setItem(STORAGE_KEY, key);
    },
};

/** Keeps a number that JavaScript would change, such as a 64-bit ID, as raw JSON. JSON.stringify then returns what was written. */
export const parseJson = text => JSON.parse(text, (_, value, context) =>
    typeof value === 'number' && context && context.source !== String(value) ? JSON.rawJSON(context.source) : value);

/** Resolves with the JSON of the response, or null if it has none. */
export async function request(url, method = 'GET') {
    // A header holds bytes, which the server reads as UTF-8. fetch would throw for a character such as a curly quote.
    const key = Array.from(new TextEncoder().encode(apiKey.value), byte => String.fromCharCode(byte)).join('');
    const headers = key ? { Authorization: `Bearer ${key}` } : {};
    const signal = AbortSignal.timeout(method === 'GET' ? READ_TIMEOUT_MS : WRITE_TIMEOUT_MS);
    let response, body;
    try {
        response = await fetch(url, { method, headers, signal, cache: 'no-store', redirect: 'manual' });
        body = response.headers.get('Content-Type')?.includes('json') ? parseJson(await response.text()) : null;
    } catch (cause) {
        throw new UnreachableError(`${location.host} is not responding.`, { cause });
    }

    if (response.type === 'opaqueredirect') {
        throw new ApiError(0, { detail: 'The request was redirected. Reload the page to sign in again.' });
    }

    if (!response.ok) {
        throw new ApiError(response.status, body);
    }

    return body;
}
