// Two renders must be this far apart for a timestamp to differ.
const CLOCK_STEP_MS = 2;
/**
 * Decides which renders publish their meta. A meta such as `{ at: Date.now() }` differs in every render, and publishing it causes the next
 * render. Ignoring the renders that presence events cause would end that loop, but would lose a real change that React batches with one.
 * So after such a render the filter asks for another, a probe: a real change keeps its value, and a timestamp or random number does not.
 */
export class MetaFilter {
    #publishedJson;
    #previous;
    // The fields that changed in the previous probe.
    #unstableFields;
    decide(render) {
        const previous = this.#previous;
        this.#previous = render;
        if (!previous) {
            return this.#publish(render);
        }
        if (render.metaJson === this.#publishedJson) {
            return "skip";
        }
        if (render.cause === "application") {
            return this.#publish(render);
        }
        if (render.cause === "presence" || render.time - previous.time < CLOCK_STEP_MS) {
            this.#unstableFields = undefined;
            return "probe";
        }
        const unstable = changedFields(parse(previous.metaJson), parse(render.metaJson));
        if (changedFields(parse(this.#publishedJson), parse(render.metaJson)).some(field => !unstable.includes(field))) {
            return this.#publish(render);
        }
        // A real change can be batched with a probe too, so two probes must agree.
        const isConfirmed = this.#unstableFields === unstable.join();
        this.#unstableFields = unstable.join();
        return isConfirmed ? "skip" : "probe";
    }
    #publish({ metaJson }) {
        this.#publishedJson = metaJson;
        this.#unstableFields = undefined;
        return "publish";
    }
}
const parse = (json) => (json === undefined ? undefined : JSON.parse(json));
const isObject = (value) => typeof value === "object" && value !== null;
/** The paths at which two JSON values differ. */
function changedFields(one, other, path = "") {
    if (isObject(one) && isObject(other) && Array.isArray(one) === Array.isArray(other)) {
        return Object.keys({ ...one, ...other }).flatMap(name => changedFields(one[name], other[name], `${path}/${name}`));
    }
    return one === other ? [] : [path];
}
