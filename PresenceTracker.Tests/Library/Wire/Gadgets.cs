#pragma warning disable SYSLIB0051 // The old constructor of exceptions is what Akka's serializer calls.
using System.Runtime.Serialization;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>Counts the activations of gadgets: types with side effects, which a deserialization attack tries to instantiate.</summary>
public static class Gadgets
{
    /// <summary>The test collection that keeps the users of the counter from running in parallel.</summary>
    public const string Collection = "gadgets";

    /// <summary>The type name that an attacker sends for a <see cref="Gadget"/>.</summary>
    public const string TypeName = "PresenceTracker.Tests.Library.Wire.Gadget, PresenceTracker.Tests";

    private static int _built;

    public static int Built => Volatile.Read(ref _built);

    /// <summary>JSON that creates a <see cref="Gadget"/> in a serializer that trusts <c>$type</c>.</summary>
    public static byte[] Json { get; } = Encoding.UTF8.GetBytes($$"""{"$type":"{{TypeName}}","Name":"x"}""");

    public static void Count() => Interlocked.Increment(ref _built);
}

/// <summary>A type with side effects in its constructor and its setter.</summary>
public sealed class Gadget
{
    public Gadget() => Gadgets.Count();

    public string Name
    {
        get => "";
        set => Gadgets.Count();
    }
}

/// <summary>A gadget that a peer deploys.</summary>
public sealed class GadgetActor : UntypedActor
{
    protected override void PreStart() => Gadgets.Count();

    protected override void OnReceive(object message) { }
}

/// <summary>
/// A gadget for <c>Status.Failure</c>. Akka.NET calls the serialization constructor of any exception type that the message names.
/// </summary>
public sealed class GadgetException : Exception
{
    public GadgetException() { }

    private GadgetException(SerializationInfo info, StreamingContext context)
        : base(info, context) => Gadgets.Count();
}

/// <summary>Watches a remote actor, which sends a system message to its node.</summary>
public sealed class Watcher : UntypedActor
{
    public Watcher(IActorRef watched) => Context.Watch(watched);

    protected override void OnReceive(object message) { }
}
