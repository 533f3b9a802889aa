using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.Extensions.Configuration;
using PresenceTracker.Host;
using PresenceTracker.Host.Settings;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.Tests.Host.Deployments;

/// <summary>The files, arguments and variables that the deployment files refer to must exist.</summary>
public sealed partial class PackagingTests
{
    private const string ContainerSettings = "packaging/container.json";

    private static readonly string Image = Repository.Read("Dockerfile");
    private static readonly string Service = Repository.Read("packaging", "presence-tracker.service");

    public static TheoryData<string> FilesWithVariables =>
        [
            "Dockerfile",
            "packaging/presence-tracker.service",
            "packaging/kubernetes.yaml",
            "packaging/compose.yaml",
            .. Manual.Pages.Where(page => Variable().IsMatch(Repository.Read(page))),
        ];

    [Fact]
    public void Paths_in_the_Dockerfile_exist()
    {
        var copied = CopyFromContext().Matches(Image).Select(copy => copy.Groups["source"].Value).ToList();
        var published = Regex
            .Matches(Image, @"^RUN dotnet publish (\S+)", RegexOptions.Multiline)
            .Select(run => run.Groups[1].Value)
            .ToList();

        Assert.Equal([".", "config", ContainerSettings], copied);
        Assert.Equal(["PresenceTracker.Host"], published);
        Assert.All(copied.Concat(published), path => Assert.True(Path.Exists(Path.Combine(Repository.Root, path)), path));
    }

    [Fact]
    public void The_Kubernetes_manifest_uses_the_current_version() =>
        Assert.Equal(
            2,
            Regex.Count(Repository.Read("packaging", "kubernetes.yaml"), $"presence-tracker:{Regex.Escape(HostProgram.Version)}\\b")
        );

    [Fact]
    public void Pods_that_wait_for_peers_do_not_block_the_drain_of_a_machine() =>
        Assert.Matches(
            @"(?s)kind: PodDisruptionBudget.*\n  unhealthyPodEvictionPolicy: AlwaysAllow\s",
            Repository.Read("packaging", "kubernetes.yaml")
        );

    [Theory]
    [InlineData("PresenceTracker")]
    [InlineData("PresenceTracker.AkkaHosting")]
    public void The_packages_accept_no_Akka_version_from_1_6(string project)
    {
        var versions = XDocument.Parse(Repository.Read("Directory.Packages.props")).Descendants("PackageVersion");
        var referenced = Regex.Matches(Repository.Read(project, $"{project}.csproj"), @"PackageReference Include=""(Akka[\w.]*)");

        Assert.NotEmpty(referenced);
        Assert.All(referenced, name =>
        {
            var version = versions.Single(package => (string?)package.Attribute("Include") == name.Groups[1].Value);
            Assert.Matches(@"^\[1\.5\.\d+,1\.6\.0\)$", (string?)version.Attribute("Version"));
        });
    }

    /// <summary>Given <c>global.json</c>, setup-dotnet would install its minimum version, which has no security updates.</summary>
    [Fact]
    public void The_workflow_installs_the_latest_SDK_of_the_major_version_in_global_json()
    {
        var minimum = Version.Parse((string)JsonNode.Parse(Repository.Read("global.json"))!["sdk"]!["version"]!);
        var steps = Regex.Matches(Repository.Read(".github", "workflows", "ci.yml"), @"actions/setup-dotnet@\S+\s+(?:with:\s+)?(\S+ \S+)");

        Assert.Equal([$"dotnet-version: {minimum.ToString(2)}.x"], steps.Select(step => step.Groups[1].Value).Distinct());
    }

    [Fact]
    public void The_workflow_starts_the_Compose_file_with_its_required_variables()
    {
        var workflow = Repository.Read(".github", "workflows", "ci.yml");
        var required = Regex.Matches(Repository.Read("packaging", "compose.yaml"), @"\$\{(\w+):\?");

        Assert.Matches(@"(?s)COMPOSE_FILE: packaging/compose\.yaml\s.*docker compose up --build", workflow);
        Assert.NotEmpty(required);
        Assert.All(required, variable => Assert.Contains($"{variable.Groups[1].Value}=", workflow, StringComparison.Ordinal));
    }

    [Fact]
    public void The_default_store_is_on_a_volume_so_that_the_root_can_be_read_only()
    {
        var folder = Regex.Match(Image, "^ENV STATE_DIRECTORY=(\\S+)$", RegexOptions.Multiline).Groups[1].Value;

        Assert.Matches($@"(?s)RUN install -d -o \$APP_UID [^\n]* {folder}\nVOLUME {folder}\nUSER", Image.ReplaceLineEndings("\n"));
        Assert.Contains($"mountPath: {folder} }}", Repository.Read("packaging", "kubernetes.yaml"), StringComparison.Ordinal);
        Assert.Matches(@"(?m)^StateDirectory=\w+", Service);
    }

    [Fact]
    public void The_store_of_a_pod_outlives_the_pod()
    {
        var manifest = Repository.Read("packaging", "kubernetes.yaml");
        var volume = Regex.Match(manifest, @"name: (\w+), mountPath: /var/lib/presence ").Groups[1].Value;

        Assert.Matches($@"volumeClaimTemplates:\s+- metadata: {{ name: {volume} }}", manifest);
        Assert.Contains("persistentVolumeClaimRetentionPolicy: { whenScaled: Delete, whenDeleted: Retain }", manifest);
    }

    [Fact]
    public void The_image_starts_the_program()
    {
        var entry = JsonSerializer.Deserialize<string[]>(Regex.Match(Image, "^ENTRYPOINT (.+)$", RegexOptions.Multiline).Groups[1].Value)!;

        Assert.Equal(["dotnet", ProgramFile], entry);
    }

    /// <summary>Docker Compose passes an unset variable as empty.</summary>
    [Theory]
    [InlineData("PRESENCE_NODE_HOST", "", "0.0.0.0")]
    [InlineData("PRESENCE_NODE_HOST", "10.0.0.5", "10.0.0.5")]
    [InlineData("PRESENCE__NODE_HOST", "10.0.0.5", "10.0.0.5")]
    public void A_variable_overrides_the_image_settings_unless_it_is_empty(string name, string value, string host)
    {
        var settings = ImageSettingsWith(name, value);

        Assert.Equal(("http://0.0.0.0:5000", host), (settings.Urls, settings.Node.NodeHost));
    }

    [Theory]
    [InlineData("", 5)]
    [InlineData("20s", 20)]
    public void The_image_drains_within_the_default_timeout_of_docker_stop_unless_it_is_given_more_time(string value, int seconds)
    {
        var hub = new PresenceHubOptions();

        ImageSettingsWith("PRESENCE_HUB_DRAIN_TIMEOUT", value).ApplyTo(hub);

        Assert.Equal(TimeSpan.FromSeconds(seconds), hub.DrainTimeout);
    }

    [Fact]
    public void The_systemd_unit_starts_the_Host_with_valid_arguments()
    {
        var start = Regex.Match(Service, "^ExecStart=(.+)$", RegexOptions.Multiline).Groups[1].Value.Split(' ');

        Assert.Equal(("/usr/bin/dotnet", ProgramFile), (start[0], Path.GetFileName(start[1])));
        Assert.Equal("/etc/presence/node.conf", HostArguments.Parse(start[2..], [])[HostOption.Config.Key]);
    }

    [Theory]
    [MemberData(nameof(FilesWithVariables))]
    public void Every_mentioned_variable_is_an_option(string file)
    {
        var named = Variable().Matches(Repository.Read(file)).Select(variable => variable.Value).Distinct();

        // Each secret also has a _FILE variable.
        var files = HostOption.All.Where(option => option.IsSecret).Select(option => $"{option.Variable}_FILE");
        Assert.Equal([], named.Except(HostOption.All.Select(option => option.Variable)).Except(files));
    }

    /// <summary>
    /// Akka.NET references an old ConfigurationManager package, which would pull in System.Drawing and three more libraries.
    /// </summary>
    [Fact]
    public void The_Host_does_not_ship_System_Drawing() =>
        Assert.Empty(Directory.GetFiles(Path.GetDirectoryName(typeof(HostProgram).Assembly.Location)!, "System.Drawing*"));

    private static string ProgramFile => Path.GetFileName(typeof(HostProgram).Assembly.Location);

    private static HostSettings ImageSettingsWith(string variable, string value)
    {
        Dictionary<string, string?> variables = new()
        {
            [variable] = value,
            ["PRESENCE_URLS"] = "",
            ["PRESENCE_API_KEY"] = "secret",
        };
        List<string> errors = [];
        var configuration = new ConfigurationBuilder()
            .AddJsonFile(Path.Combine(Repository.Root, ContainerSettings))
            .AddInMemoryCollection(
                variables.Select(set => KeyValuePair.Create(set.Key.Replace("__", ":", StringComparison.Ordinal), set.Value))
            )
            .AddInMemoryCollection(HostArguments.FromEnvironment(variables, errors))
            .Build();

        var settings = HostSettings.From(configuration, errors);
        Assert.Equal([], errors);
        return settings;
    }

    [GeneratedRegex(@"^COPY (?!--from)(?<source>\S+) \S+$", RegexOptions.Multiline)]
    private static partial Regex CopyFromContext();

    // Requires a letter after the prefix, to skip the placeholder PRESENCE_... in the manual.
    [GeneratedRegex(@"PRESENCE_[A-Z]\w*")]
    private static partial Regex Variable();
}
