using Microsoft.Extensions.Configuration;
using PresenceTracker.Host;
using PresenceTracker.Host.Settings;
using PresenceTracker.Redis;
using StackExchange.Redis;

namespace PresenceTracker.Tests.Redis;

/// <summary>Connection strings as platforms print them, and the options that conflict with Redis. Nothing connects.</summary>
public sealed class RedisOptionsTests
{
    [Theory]
    [InlineData("redis://cache", "cache:6379", false, null, null, null)]
    [InlineData("  'redis://cache:7000/'\n", "cache:7000", false, null, null, null)]
    [InlineData("\"REDIS://:Hunter2@cache/3\"", "cache:6379", false, null, "Hunter2", 3)]
    [InlineData("redis://Hunter2@10.0.0.4", "10.0.0.4:6379", false, null, "Hunter2", null)]
    [InlineData("rediss://default:Hunter2@cache:6380?ssl_cert_reqs=CERT_NONE", "cache:6380", true, null, "Hunter2", null)]
    [InlineData("valkeys://app:a%2Cb%40c@[fd00::4]:6380?connectTimeout=9000", "[fd00::4]:6380", true, "app", "a,b@c", null)]
    [InlineData("rediss://:a/b+c#d?e@f:g=@cache:10000", "cache:10000", true, null, "a/b+c#d?e@f:g=", null)]
    [InlineData("cache:6380,password=aB+/c=,ssl=True,abortConnect=False", "cache:6380", true, null, "aB+/c=", null)]
    [InlineData("cache:6380, user=app, password=Hunter2, defaultDatabase=2,", "cache:6380", false, "app", "Hunter2", 2)]
    [InlineData("cache,ssl=True", "cache:6380", true, null, null, null)]
    [InlineData("sentinel,serviceName=main", "sentinel:26379", false, null, null, null)]
    public void A_connection_string_is_read(string text, string server, bool hasTls, string? user, string? password, int? database)
    {
        var options = RedisConnectionString.Parse(text);

        Assert.Equal(server, EndPointCollection.ToString(Assert.Single(options.EndPoints)));
        Assert.Equal((hasTls, user, password, database), (options.Ssl, options.User, options.Password, options.DefaultDatabase));
    }

    [Theory]
    [InlineData(" ", "empty")]
    [InlineData("${REDIS_URL}", "placeholder")]
    [InlineData("?ssl_cert_reqs=none", "variable with the URL")]
    [InlineData("""{"host":"cache","password":"Hunter2"}""", "JSON")]
    [InlineData("redis-cli --tls -u redis://default:Hunter2@cache:6379", "text before the URL")]
    [InlineData("REDIS_URL=rediss://:Hunter2@cache", "text before the URL")]
    [InlineData("https://:Hunter2@cache", "Expected a URL such as")]
    [InlineData("app:Hunter2@cache:6379", "Expected a URL such as")]
    [InlineData("redis://:Hunter2", "the form redis://")]
    [InlineData("redis://cache:6379?password=p@Hunter2", "%40")]
    [InlineData("redis://:Hunter2@cache/users", "the form redis://")]
    [InlineData("redis://:Hunter2@cache:99999", "Item 1")]
    [InlineData("cache:6380;password=Hunter2;ssl=True", "Item 1")]
    [InlineData("cache,pasword=Hunter2", "Item 2")]
    [InlineData("cache,ssl=Hunter2", "Item 2")]
    [InlineData("cache,password=a,Hunter2", "contains a comma")]
    [InlineData("cache,password=a,Hunter2=", "contains a comma")]
    [InlineData("password=Hunter2", "no host")]
    [InlineData("redis://:Hunter2@cache?ssl_cert_reqs=none", "need TLS")]
    [InlineData("rediss://:Hunter2@cache?ssl_cert_reqs=maybe", "required or none")]
    [InlineData("rediss://:Hunter2@cache?ssl_ca_certs=/no/such/file", "cannot be read")]
    public void An_error_names_the_cause_and_not_the_password(string text, string cause)
    {
        var error = Assert.Throws<ArgumentException>(() => new RedisTransport(text));

        Assert.Contains(cause, error.Message);
        Assert.DoesNotContain("Hunter2", $"{error}", StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData("presence.seeds = [\"10.0.0.4:4053\"]", "presence.seeds", "find each other through Redis")]
    [InlineData("presence.discovery.dns = [\"web:4053\"]", "presence.discovery.dns", "find each other through Redis")]
    [InlineData("presence.discovery.multicast = on", "presence.discovery.multicast", "find each other through Redis")]
    [InlineData("presence.tls { certificate = /a, key = /b, authority = /c }", "presence.tls.certificate", "connect only to Redis")]
    [InlineData("akka.remote.dot-netty.tcp.enable-ssl = on", "akka.remote.dot-netty.tcp.enable-ssl", "connect only to Redis")]
    [InlineData("akka.actor.provider = cluster", "akka.actor.provider", "cannot use Redis")]
    public void A_setting_for_direct_connections_is_rejected(string hocon, string key, string reason)
    {
        var options = new PresenceTrackerOptions { Transport = new RedisTransport("redis://cache"), Hocon = hocon };

        Assert.Contains(options.Faults(), fault => fault.Key == key && fault.Allowed.Contains(reason));
    }

    [Fact]
    public void An_invalid_token_in_the_default_section_stops_the_start_instead_of_leaving_the_node_open()
    {
        using var services = new ServiceCollection()
            .AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection([new("Presence:Token", "short")]).Build())
            .AddPresenceTracker(options => options.Transport = new RedisTransport("redis://127.0.0.1:1"))
            .BuildServiceProvider();

        Assert.Throws<PresenceConfigurationException>(services.GetRequiredService<Tracker>);
    }

    [Fact]
    public async Task A_node_in_memory_does_not_use_Redis()
    {
        var options = new PresenceTrackerOptions { Transport = new RedisTransport("redis://127.0.0.1:1"), InMemory = true };

        await using var node = await PresenceNode.StartAsync(options).InTime();

        Assert.True(node.Tracker.IsReady);
    }

    [Theory]
    [InlineData("--redis or PRESENCE_REDIS: Invalid Redis connection string", "--redis", "app:Hunter2@cache")]
    [InlineData("find each other through Redis", "--redis", "redis://:Hunter2@cache", "--seeds", "127.0.0.1:4054")]
    public void The_Host_names_the_option_and_not_the_password(string expected, params string[] arguments)
    {
        var message = Assert.Throws<HostStartException>(() => HostApplication.Build(arguments)).Message;

        Assert.Contains(expected, message);
        Assert.DoesNotContain("Hunter2", message);
    }
}
