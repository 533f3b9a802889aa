/** The base of all public classes. Their private fields do not work through a proxy, and Vue proxies only objects without a string tag. */
export class Unproxied {
    /** @internal */
    get [Symbol.toStringTag]() {
        return this.constructor.name;
    }
}
