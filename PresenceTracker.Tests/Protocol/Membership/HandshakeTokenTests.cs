using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// A cluster with a token admits only nodes that have it, and never reveals it. The handshake messages, hello and welcome, carry a proof:
/// an HMAC keyed with the token.
/// </summary>
public sealed class HandshakeTokenTests
{
    private const string Secret = "a secret of the cluster";

    private static readonly SharedToken Token = new(Secret);
    private static readonly SharedToken Other = new("another secret, as long");

    [Fact]
    public void Two_nodes_with_the_token_become_members_of_each_other()
    {
        var a = StartedWith(Token);
        var b = new CoreDriver(Options(OwnAddress) with { Token = new SharedToken(Secret) }, B);

        var welcomed = a.Receive(Assert.Single(b.Feed(new MembershipInput.Started()).Sent<MembershipMessage.Hello>()).Message);
        b.Receive(Assert.Single(welcomed.Sent<MembershipMessage.Welcome>()).Message);

        Assert.Equal(MemberState.Up, a.StateOf("b:1"));
        Assert.Equal(MemberState.Up, b.StateOf(OwnAddress));
    }

    [Theory]
    [InlineData("old", "new,old", true)]
    [InlineData("new,old", "old", true)]
    [InlineData("new", "new,old", true)]
    [InlineData("new,old", "new", true)]
    [InlineData("new,old", "new,old", true)]
    [InlineData("new", "old", false)]
    [InlineData("new,old", "other,older", false)]
    public void During_a_rotation_nodes_connect_if_they_share_one_token(string here, string there, bool connects)
    {
        var a = StartedWith(TokenOf(here));
        var b = new CoreDriver(Options(OwnAddress) with { Token = TokenOf(there) }, B);

        var answer = a.Receive(Assert.Single(b.Feed(new MembershipInput.Started()).Sent<MembershipMessage.Hello>()).Message);
        foreach (var welcome in answer.Sent<MembershipMessage.Welcome>())
            b.Receive(welcome.Message);

        Assert.Equal((connects, connects), (a.Core.Members.Any(), b.Core.Members.Any()));

        static SharedToken TokenOf(string names)
        {
            var secrets = names.Split(',').Select(name => name + Secret).ToList();
            var token = new SharedToken(secrets[0]);
            token.SetPrevious(secrets.ElementAtOrDefault(1));
            return token;
        }
    }

    [Theory]
    [InlineData("none", "optional", true)]
    [InlineData("optional", "optional", true)]
    [InlineData("optional", "required", true)]
    [InlineData("none", "required", false)]
    [InlineData("waived", "required", false)]
    [InlineData("optional", "other", false)]
    [InlineData("optional", "other, optional", false)]
    [InlineData("required", "other, optional", false)]
    public void While_a_token_is_added_nodes_of_neighboring_steps_connect_in_both_directions(string one, string other, bool connects)
    {
        foreach (var (here, there) in new[] { (one, other), (other, one) })
        {
            var a = Started(With(Options(), here));
            var b = new CoreDriver(With(Options(OwnAddress), there), B);

            var answer = a.Receive(Assert.Single(b.Feed(new MembershipInput.Started()).Sent<MembershipMessage.Hello>()).Message);
            foreach (var welcome in answer.Sent<MembershipMessage.Welcome>())
                b.Receive(welcome.Message);

            Assert.Equal((connects, connects), (a.Core.Members.Any(), b.Core.Members.Any()));
        }

        static MembershipOptions With(MembershipOptions options, string step) =>
            options with
            {
                Token = step switch
                {
                    "none" or "waived" => null,
                    "optional" or "required" => Token,
                    _ => Other,
                },
                AllowsNodesWithoutToken = step is "waived" or "optional" or "other, optional",
            };
    }

    [Theory]
    [InlineData(true, false, "set", "not set")]
    [InlineData(false, true, "not set", "set")]
    [InlineData(true, true, "set to another value", "set")]
    public void Hello_with_a_wrong_or_missing_token_is_rejected_without_revealing_the_token(
        bool isSetHere,
        bool isSetThere,
        string expected,
        string received
    )
    {
        var a = StartedWith(isSetHere ? Token : null);

        var effects = a.Receive(HelloOf("b:1", isSetThere ? Other : null));

        Assert.Equal(MembershipViolationKind.OtherToken, effects[..1].OnlyViolation());
        Assert.Equal([Sent("b:1", new MembershipMessage.Refused("token", expected, received))], effects[1..]);
        Assert.DoesNotContain("secret", effects[0].ToString(), StringComparison.Ordinal);
        Assert.Empty(a.Core.Members);
    }

    [Fact]
    public void Proof_is_valid_only_for_its_sender_incarnation_and_target_address()
    {
        var hello = HelloOf("b:1", Token);
        MembershipMessage.Hello[] tampered =
        [
            hello with
            {
                Self = Record(Node("c:1", counter: 5)),
            },
            hello with
            {
                Self = Record(Node("b:1", counter: 6)),
            },
            hello with
            {
                Self = Record(Node("b:1", counter: 5, processId: 1)),
            },
            hello with
            {
                Target = "a:2",
            },
            hello with
            {
                Proof = [.. hello.Proof.Select(part => (byte)(part + 1))],
            },
            hello with
            {
                Proof = hello.Proof[..16],
            },
        ];

        Assert.All(tampered, message =>
        {
            var a = StartedWith(Token);
            Assert.Equal(MembershipViolationKind.OtherToken, a.Receive(message)[..1].OnlyViolation());
            Assert.Empty(a.Core.Members);
        });
    }

    [Fact]
    public void Welcome_without_a_valid_proof_is_a_violation_and_changes_nothing()
    {
        var a = StartedWith(Token, "b:1");

        // A valid proof of a hello cannot be reused for a welcome.
        Assert.All([default, HelloOf("b:1", Other, target: "b:1").Proof, HelloOf("b:1", Token, target: "b:1").Proof], proof =>
            Assert.Equal(MembershipViolationKind.OtherToken, a.Receive(Welcome(B) with { Proof = proof }).OnlyViolation())
        );
        Assert.Empty(a.Core.Members);
    }

    [Fact]
    public void Node_without_the_token_cannot_replace_a_member_by_using_its_address()
    {
        var a = StartedWith(Token);
        Assert.Single(a.Receive(HelloOf("b:1", Token)).Sent<MembershipMessage.Welcome>());

        Assert.Empty(a.Receive(new MembershipMessage.Ping(1, Record(Node("b:1", counter: 6, processId: 1)), [])));
        Assert.Equal(B, Assert.Single(a.Core.Members).Node);
    }

    [Fact]
    public void Joiner_does_not_contact_the_address_in_a_hello_with_a_wrong_token()
    {
        var hello = HelloOf("b:1", Other) with { Self = Record(Node("b:1", counter: 0)) };

        Assert.Equal(MembershipViolationKind.OtherToken, StartedWith(Token, "c:1").Receive(hello).OnlyViolation());
    }

    [Fact]
    public void Token_does_not_appear_in_ToString_or_in_exception_messages()
    {
        Assert.DoesNotContain("secret", $"{Token} {Options() with { Token = Token }} {HelloOf("b:1", Token)}", StringComparison.Ordinal);
        Assert.DoesNotContain("short", Assert.Throws<ArgumentException>(() => new SharedToken("short")).Message, StringComparison.Ordinal);
    }

    private static CoreDriver StartedWith(SharedToken? token, params string[] seeds) => Started(Options(seeds) with { Token = token });

    private static MembershipMessage.Hello HelloOf(string address, SharedToken? token, string target = OwnAddress)
    {
        var sender = new CoreDriver(Options(address == target ? "x:1" : target) with { Token = token }, Node(address, counter: 5));
        return Assert.Single(sender.Feed(new MembershipInput.Started()).Sent<MembershipMessage.Hello>()).Message;
    }
}
