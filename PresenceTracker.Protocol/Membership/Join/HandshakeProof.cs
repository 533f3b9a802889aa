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

    /// <summary>Whether the sender has the token, or neither node has one.</summary>
    public static bool IsValid(SharedToken? token, MembershipMessage.Hello hello) =>
        IsValid(token, hello.Proof, "hello", hello.Self.Node, hello.Target);

    /// <summary>Whether the sender has the token, or neither node has one.</summary>
    public static bool IsValid(SharedToken? token, MembershipMessage.Welcome welcome) =>
        IsValid(token, welcome.Proof, "welcome", welcome.Self.Node, welcome.Target);

    private static bool IsValid(SharedToken? token, ImmutableArray<byte> proof, string kind, NodeId sender, string target) =>
        token is null ? proof.IsDefaultOrEmpty : !proof.IsDefaultOrEmpty && token.IsProven(Statement(kind, sender, target), proof.AsSpan());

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
