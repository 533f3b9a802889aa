import { TopicRequest } from "./topic-request.js";
export const MODES = {
    join: { isPresent: true, feed: "list" },
    joinCount: { isPresent: true, feed: "count" },
    track: { isPresent: true, feed: undefined },
    watch: { isPresent: false, feed: "list" },
    watchCount: { isPresent: false, feed: "count" },
    listen: { isPresent: false, feed: undefined },
};
export const LOADING = { users: [], count: 0, isLoading: true, error: undefined, status: "pending" };
/** One request and one snapshot for all the hooks that use a topic in the same mode. */
export class SharedTopic {
    snapshot = LOADING;
    #topic;
    #log;
    #request;
    #notify;
    #hooks = [];
    #users = LOADING.users;
    #isDenied = false;
    constructor({ topics, internalLog: log }, { topic: name, mode }, notify) {
        const topic = (this.#topic = topics.getOrAdd(name));
        this.#log = log;
        this.#notify = notify;
        this.#request = new TopicRequest({ ...MODES[mode], isDeclarative: true }, {
            synced: () => this.#synced(),
            statusChanged: () => {
                log.failure(`The subscription to ${JSON.stringify(name)}`, this.#request.error, { isObserved: false });
                this.#isDenied = this.#request.error !== undefined && !topic.serves(this.#request);
                this.#publish();
            },
            message: message => this.#hooks.forEach(hook => log.guard(() => hook.onMessage?.(message))),
            messagesMissed: () => this.#hooks.forEach(hook => log.guard(() => hook.onMissed?.())),
        });
        this.#request.wantsMessages = mode === "listen";
    }
    /** @param hooks Newest first. The newest key and the newest meta win. */
    apply(hooks) {
        const key = hooks.find(hook => hook.key !== undefined)?.key;
        const metaJson = hooks.find(hook => hook.metaJson !== undefined)?.metaJson;
        const isChanged = this.#hooks.length === 0 || key !== this.#request.key || metaJson !== this.#request.metaJson;
        this.#hooks = hooks;
        if (isChanged && !this.#request.closedBy) {
            this.#topic.put(Object.assign(this.#request, { key, metaJson }));
        }
    }
    leave() {
        if (!this.#request.closedBy) {
            this.#topic.remove(this.#request, new Error("The component was unmounted.")).catch(this.#log.error);
        }
    }
    #synced() {
        if (this.#request.feed === "list") {
            const { entries } = this.#topic.data;
            this.#users = Object.keys(entries).sort().map(key => ({ ...entries[key], key }));
        }
        this.#publish();
    }
    #publish() {
        const { status, error, hasData } = this.#request;
        const { users, count } = hasData && !this.#isDenied ? { users: this.#users, count: this.#topic.data.count } : LOADING;
        const next = { users, count, isLoading: !hasData && !error, error, status };
        if (Object.keys(next).some(field => next[field] !== this.snapshot[field])) {
            this.snapshot = next;
            this.#notify();
        }
    }
}
