using Microsoft.Extensions.Options;
using PresenceTracker.Configuration.Hocon;
using PresenceTracker.Host.Tokens;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.Host.Settings;

/// <summary>Reloads the secrets that were given in files, so that they can be rotated without a restart.</summary>
/// <remarks>Polls the contents, because Kubernetes replaces a symbolic link, and file events do not reach every container.</remarks>
internal sealed partial class SecretFiles(
    IEnumerable<SecretFile> files,
    HostSettings settings,
    Tracker tracker,
    IOptions<PresenceApiOptions> api,
    ILogger<SecretFiles> logger
) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly List<SecretFile> _files = [.. files.Where(file => file.CanReload).OrderBy(file => file.Option.IsPreviousSecret)];

    public void Reload()
    {
        // A rotation writes the previous secret first. Reading it last and applying it first leaves no moment without the old secret.
        foreach (var file in _files.Where(file => file.Reload()).ToList().AsEnumerable().Reverse())
        {
            if (Apply(file) is { } error)
                LogReloadFailed(file.Option.Argument, file.Path, error);
            else if (file.Content is { Length: > 0 })
                LogReloaded(file.Option.Argument, file.Path);
            else
                LogRemoved(file.Option.Argument, file.Path);
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (_files.Count == 0)
            return;

        using var timer = new PeriodicTimer(Interval, tracker.SystemClock);
        while (await timer.WaitForNextTickAsync(stoppingToken))
            Reload();
    }

    /// <returns>Why the file was not used; null if it was.</returns>
    private string? Apply(SecretFile file)
    {
        var (option, secret) = (file.Option, file.Content is "" ? null : file.Content);
        if (file.Content is null)
            return "it cannot be read";
        if (secret is null && !option.IsPreviousSecret)
            return "it is empty or missing";
        if (option == HostOption.Store || option == HostOption.Redis)
            return "a new connection string needs a restart";
        if (option == HostOption.JwtSecret)
            return ApplyJwtSecrets(TokenSettings.LinesOf(secret!));
        if (secret is not null && settings.Tokens?.Secrets.Contains(secret) == true)
            return "it is the same as the JWT secret";
        if (secret is not null && Secrets.FindFormatError(option, secret) is { } expected)
            return $"expected {expected}";

        if (option == HostOption.ApiKey)
            api.Value.ApiKey = secret;
        else if (option == HostOption.WebhookSecret)
            settings.WebhookSecret = Secrets.WebhookKeyOf(secret);
        else if (option == HostOption.Token && tracker.Settings.Token is { } token)
            token.SetCurrent(secret!);
        else if (option == HostOption.PreviousApiKey && api.Value.ApiKey is not null)
            api.Value.PreviousApiKey = secret;
        else if (option == HostOption.PreviousToken && tracker.Settings.Token is { } rotated)
            rotated.SetPrevious(secret);
        else if (option == HostOption.PreviousWebhookSecret)
            settings.PreviousWebhookSecret = Secrets.WebhookKeyOf(secret);
        else
            return "the node was started without the current secret";

        return null;
    }

    private string? ApplyJwtSecrets(string[] secrets)
    {
        if (TokenSettings.FindFormatError(secrets, [api.Value.ApiKey, api.Value.PreviousApiKey]) is { } expected)
        {
            return $"expected {expected}";
        }

        settings.Tokens!.Secrets = secrets;
        return null;
    }

    [LoggerMessage(4101, LogLevel.Information, "Reloaded {Option} from {File}")]
    private partial void LogReloaded(string option, string file);

    [LoggerMessage(4102, LogLevel.Information, "Removed {Option} from the secrets in use, because its file {File} is now empty or missing")]
    private partial void LogRemoved(string option, string file);

    [LoggerMessage(4103, LogLevel.Warning, "Failed to reload {Option} from {File}: {Error}. The node keeps the value that it has")]
    private partial void LogReloadFailed(string option, string file, string error);
}

/// <summary>A file that a variable such as <c>PRESENCE_API_KEY_FILE</c> names.</summary>
/// <param name="content">What was read at startup.</param>
internal sealed class SecretFile(HostOption option, string path, string content)
{
    public HostOption Option { get; } = option;

    public string Path { get; } = path;

    /// <summary>Without surrounding white space. Empty if the file is missing, and null if it cannot be read.</summary>
    public string? Content { get; private set; } = content.Trim();

    /// <summary>False for a pipe, which can be read only once.</summary>
    public bool CanReload { get; } = string.IsNullOrWhiteSpace(content) || SettingsFile.LengthOf(path) > 0;

    /// <returns>Whether the content has changed.</returns>
    public bool Reload()
    {
        var before = Content;
        try
        {
            // Opening a pipe, which has no length, would block.
            Content = SettingsFile.LengthOf(Path) > 0 ? HoconDocument.ReadFile(Path).Trim() : "";
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Content = failure is FileNotFoundException or DirectoryNotFoundException ? "" : null;
        }

        return Content != before;
    }
}
