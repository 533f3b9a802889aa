using System.Buffers.Binary;
using System.Text;

namespace PresenceTracker.Protocol.Membership.Join;

/// <summary>
/// Proves in a handshake that a node has the cluster's token. A proof covers one kind of message, one incarnation of the sender and one
/// dialed address. So an eavesdropper cannot use it to impersonate another node or another incarnation of the sender.
/// </summary>
internal static class HandshakeProof
{
    /// <summary>Returns the proof for a <see cref="MembershipMessage.Hello"/>; empty if there is no token.</summary>
    public static ImmutableArray<byte> OfHello(SharedToken? token, NodeId self, string target) =>
        token is null ? default : token.Prove(Statement("hello", self, target));

    /// <summary>Returns the proof for a <see cref="MembershipMessage.Welcome"/>; empty if there is no token.</summary>
    public static ImmutableArray<byte> OfWelcome(SharedToken? token, NodeId self, string target) =>
        token is null ? default : token.Prove(Statement("welcome", self, target));

    /// <summary>Whether the sender has the token, or this node and the sender both accept a connection without one.</summary>
    public static bool IsValid(MembershipOptions options, MembershipMessage.Hello hello) =>
        IsValid(options, hello.Proof, hello.IsProofOptional, Statement("hello", hello.Self.Node, hello.Target));

    /// <inheritdoc cref="IsValid(MembershipOptions, MembershipMessage.Hello)"/>
    public static bool IsValid(MembershipOptions options, MembershipMessage.Welcome welcome) =>
        IsValid(options, welcome.Proof, welcome.IsProofOptional, Statement("welcome", welcome.Self.Node, welcome.Target));

    /// <summary>Whether this node's proofs are marked so that a node without a token ignores them.</summary>
    public static bool IsOptional(MembershipOptions options) => options is { Token: not null, AllowsNodesWithoutToken: true };

    private static bool IsValid(MembershipOptions options, ImmutableArray<byte> proof, bool isOptional, byte[] statement) =>
        proof.IsDefaultOrEmpty ? options.Token is null || options.AllowsNodesWithoutToken
        : options.Token is { } token ? token.IsProven(statement, proof.AsSpan())
        : isOptional;

    // Neither the kind nor an address contains a NUL, so different statements never have the same bytes.
    private static byte[] Statement(string kind, NodeId sender, string target)
    {
        var text = Encoding.UTF8.GetBytes($"{kind}\0{sender.Address}\0{target}\0");
        var statement = new byte[text.Length + (2 * sizeof(ulong))];
        text.CopyTo(statement, 0);
        BinaryPrimitives.WriteUInt64LittleEndian(statement.AsSpan(text.Length), sender.Incarnation.Counter);
        BinaryPrimitives.WriteUInt64LittleEndian(statement.AsSpan(text.Length + sizeof(ulong)), sender.Incarnation.ProcessId);
        return statement;
    }
}
