const REMEMBERED_MAX = 1000;
/** Writes to the application's logger or, without one, writes warnings and errors to the console. */
export class Log {
    #logger;
    #written = new Set();
    constructor(logger) {
        const missing = logger && ["debug", "warn", "error"].find(level => typeof logger[level] !== "function");
        if (missing) {
            throw new TypeError(`The logger has no ${missing} method. Expected an object with debug, warn and error, such as console.`);
        }
        this.#logger = logger;
    }
    debug(message) {
        this.#write(() => this.#logger?.debug(`PresenceTracker: ${message}`));
    }
    error = (error) => this.#write(() => (this.#logger ?? console).error(error));
    errorOnce(error) {
        if (this.#isNew(error.message)) {
            this.error(error);
        }
    }
    /** Logs an error, if there is one. The first of each subject and code is a warning, unless the application receives it too. */
    failure(subject, error, { isObserved }) {
        if (!error) {
            return;
        }
        const summary = `${subject} failed${error.code ? ` (${String(error.code)})` : ""}`;
        // Some of SignalR's errors contain the URL.
        const message = `${summary}: ${error.message.replace(/(access_token=)[^&\s'"]+/g, "$1...")}`;
        if (!isObserved && this.#isNew(summary)) {
            this.#write(() => (this.#logger ?? console).warn(`PresenceTracker: ${message}`));
        }
        else {
            this.debug(message);
        }
    }
    /** Calls the application's code and logs its errors. SignalR would swallow them, and a rejected promise would end Node.js. */
    guard(callback) {
        try {
            Promise.resolve(callback()).catch(this.error);
        }
        catch (error) {
            this.error(error);
        }
    }
    #isNew(text) {
        if (this.#written.size === REMEMBERED_MAX) {
            this.#written.clear();
        }
        return this.#written.size < this.#written.add(text).size;
    }
    #write(write) {
        try {
            write();
        }
        catch (error) {
            console.error(error);
        }
    }
}
