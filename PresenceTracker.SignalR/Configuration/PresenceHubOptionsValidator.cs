using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Views;
using PresenceTracker.Views.Search;

namespace PresenceTracker.SignalR.Configuration;

/// <summary>Reports every invalid option with its value.</summary>
internal sealed class PresenceHubOptionsValidator : IValidateOptions<PresenceHubOptions>
{
    private const int QueueBytesMin = 64 * 1024;

    public ValidateOptionsResult Validate(string? name, PresenceHubOptions options)
    {
        var result = new ValidateOptionsResultBuilder();
        AtLeast(1, options.TopicsMax);
        AtLeast(1, options.KeysMax);
        AtLeast(1, options.ViewsMax);
        AtLeast(1, options.ViewKeysMax);
        AtLeast(1, options.HiddenKeysMax);
        AtLeast(1, options.ConnectionsPerKeyMax);
        AtLeast(1, options.TopicsPerKeyMax);
        AtLeast(1, options.KeysPerTopicMax);
        AtLeast(1, options.CallsBurst);
        AtLeast(1, options.MessagesBurst);
        AtLeast(1, options.MessageBytesBurst);
        AtLeast(QueueBytesMin, options.ConnectionQueueBytesMax);
        AtLeast(QueueBytesMin, options.NodeQueueBytesMax);
        Positive(options.CallsPerSecond);
        Positive(options.MessagesPerSecond);
        Positive(options.MessageBytesPerSecond);
        Duration(options.DiffWindowPerConnection, mayBeZero: true);
        Duration(options.DiffWindowMax, mayBeZero: true);
        Duration(options.UpdateInterval, mayBeZero: true);
        Duration(options.CookieRevalidationInterval, mayBeZero: true);
        Duration(options.CountInterval, mayBeZero: false);
        Duration(options.EnricherTimeout, mayBeZero: false);
        Duration(options.DrainTimeout ?? TimeSpan.Zero, mayBeZero: true, nameof(options.DrainTimeout));
        if (options.EnricherCacheTime < TimeSpan.Zero)
        {
            Fail(nameof(options.EnricherCacheTime), "zero or greater", options.EnricherCacheTime);
        }

        if (options.ReplaceableMessages.Any(string.IsNullOrWhiteSpace))
            Fail(nameof(options.ReplaceableMessages), "a list without empty names", $"'{string.Join(',', options.ReplaceableMessages)}'");
        if (options.SortBy is { } field && !SortValue.IsValidField(field))
            Fail(nameof(options.SortBy), SortValue.ValidFields, $"'{field}'");
        if (options.GroupBy is { } groupField && !SortValue.IsValidField(groupField))
            Fail(nameof(options.GroupBy), SortValue.ValidFields, $"'{groupField}'");
        if (Collation.Find(options.SortCulture) is null)
            Fail(nameof(options.SortCulture), Collation.ValidCultures, $"'{options.SortCulture}'");
        if (!Enum.IsDefined(options.ConnectionsPerKeyPolicy))
            Fail(nameof(options.ConnectionsPerKeyPolicy), "RejectNewest or CloseOldest", options.ConnectionsPerKeyPolicy);
        if (options is { ConnectionsPerKeyPolicy: ConnectionsPerKeyPolicy.CloseOldest, ConnectionsPerKeyMax: null })
            Fail(nameof(options.ConnectionsPerKeyMax), "at least 1 when ConnectionsPerKeyPolicy is CloseOldest", "not set");

        return result.Build();

        void AtLeast(int min, long? value, [CallerArgumentExpression(nameof(value))] string option = "")
        {
            if (value < min)
                Fail(option, $"at least {min}", value);
        }

        void Positive(double value, [CallerArgumentExpression(nameof(value))] string option = "")
        {
            if (!(value > 0))
                Fail(option, "greater than zero", value);
        }

        void Duration(TimeSpan value, bool mayBeZero, [CallerArgumentExpression(nameof(value))] string option = "")
        {
            if (value >= TimeSpan.FromDays(1))
                Fail(option, "shorter than a day (in a file, 100 means days: write 00:00:00.100)", value);
            else if (value < TimeSpan.Zero || (value == TimeSpan.Zero && !mayBeZero))
            {
                Fail(option, mayBeZero ? "zero or greater" : "greater than zero", value);
            }
        }

        void Fail(string option, string expected, object value) =>
            result.AddError(string.Create(CultureInfo.InvariantCulture, $"{option.Split('.')[^1]} must be {expected}, but is {value}"));
    }
}
