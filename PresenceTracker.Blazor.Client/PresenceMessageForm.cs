using System.Security.Claims;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Blazor.Client;

namespace PresenceTracker;

/// <summary>
/// A form that sends lines of text to a topic, in the Server, WebAssembly and Auto render modes. The browser keeps each line until the
/// server has confirmed it, also across reconnects and reloads, and lists unsent lines with a button to retry.
/// </summary>
/// <remarks>
/// It does not join the topic. By default only members may send, so add <see cref="PresenceView"/> or <see cref="TrackPresence"/> too.
/// The input is disabled until the component is interactive.
/// </remarks>
[CacheBehavior(CacheBehavior.Throw)]
[CacheCondition(CacheVaryBy.User)]
public sealed class PresenceMessageForm : ComponentBase, IDisposable
{
    // The script owns the input's text and the unsent lines, and describes its protocol with this class.
    private const string Script = "_content/PresenceTracker.Blazor.Client/message-form.js";

    // Keeps an event below the 32 KB at which Blazor Server closes the connection.
    private const int DefaultLengthMax = 2000;

    private readonly LineReceipts _receipts = new();
    private AuthenticationStateProvider? _users;
    private CircuitEvents? _circuit;
    private MessageChannel? _channel;
    private (string Topic, string Name, (string?, string?) User) _opened;
    private string? _channelId;
    private (string? Id, string? Name) _user;
    private int _reconnects;
    private bool _isUserKnown;
    private bool _isDisposed;

    /// <summary>The topic, such as <c>room:1</c>. Each topic has its own draft and unsent lines.</summary>
    [Parameter]
    [EditorRequired]
    public string Topic { get; set; } = "";

    /// <summary>The name of the messages. Default: <c>new_msg</c>.</summary>
    [Parameter]
    public string Name { get; set; } = "new_msg";

    /// <summary>Creates the payload for a line, which is serialized to JSON. Default: <c>{"text":"...","clientId":"..."}</c>.</summary>
    [Parameter]
    public Func<PresenceMessageFormLine, object?>? CreatePayload { get; set; }

    /// <summary>Called with each line when its send has started, for example to call <see cref="PresenceTyping.StopTyping"/>.</summary>
    [Parameter]
    public EventCallback<string> OnSend { get; set; }

    /// <summary>Whether the user can neither type nor send. The draft and the unsent lines are kept.</summary>
    [Parameter]
    public bool Disabled { get; set; }

    /// <summary>The CSS classes of the <c>form</c> element.</summary>
    [Parameter]
    public string? FormClass { get; set; }

    /// <summary>The texts of the form. Default: English.</summary>
    [Parameter]
    public PresenceMessageFormLabels Labels { get; set; } = new();

    /// <summary>What follows the input in the form. Default: a submit button.</summary>
    [Parameter]
    public RenderFragment? ChildContent { get; set; }

    /// <summary>
    /// The attributes of the input, such as <c>class</c>, <c>placeholder</c> and <c>@oninput</c>. <c>maxlength</c> is 2,000 by default.
    /// </summary>
    [Parameter(CaptureUnmatchedValues = true)]
    public IReadOnlyDictionary<string, object>? AdditionalAttributes { get; set; }

    [Inject]
    private IServiceProvider Services { get; set; } = null!;

    /// <summary>Releases the page's connection. Blazor calls it when the component is removed.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _users?.AuthenticationStateChanged -= OnUserChanged;
        _circuit?.Connected -= OnReconnected;
        _channel?.Dispose();
    }

    protected override async Task OnInitializedAsync()
    {
        (_users, _circuit) = (Services.GetService<AuthenticationStateProvider>(), Services.GetService<CircuitEvents>());
        _circuit?.Connected += OnReconnected;
        _users?.AuthenticationStateChanged += OnUserChanged;
        _user = _users is null ? default : Identify((await _users.GetAuthenticationStateAsync()).User);
        _isUserKnown = true;
    }

    protected override void OnParametersSet()
    {
        ComponentErrors.RequireTopic(this, Topic);
        ArgumentNullException.ThrowIfNull(Name);
        OpenChannel();
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.OpenElement(0, "presence-message-form");
        builder.AddAttribute(1, "data-topic", _isUserKnown ? Topic : null);
        builder.AddAttribute(2, "data-name", Name);
        builder.AddAttribute(3, "data-user-id", _user.Id);
        builder.AddAttribute(4, "data-user-name", _user.Name);
        builder.AddAttribute(5, "data-channel", _channelId);
        builder.AddAttribute(6, "data-disabled", Disabled);
        builder.AddAttribute(7, "data-reconnects", _reconnects);
        builder.AddAttribute(8, "data-receipts", _receipts.Json);
        builder.AddContent(9, RenderUnsentLines);
        builder.AddContent(10, RenderForm);

        builder.OpenElement(11, "data");
        builder.AddAttribute(12, "hidden", true);
        builder.AddAttribute(13, "onchange", EventCallback.Factory.Create<ChangeEventArgs>(this, ReceiveLineAsync));
        builder.CloseElement();

        // Unlike a JavaScript initializer, this costs other pages nothing. A browser runs a module only once.
        builder.OpenElement(14, "script");
        builder.AddAttribute(15, "type", "module");
        builder.AddAttribute(16, "src", Script);
        builder.CloseElement();
        builder.CloseElement();
    }

    // The ID is empty for an anonymous user. It is null if the claim is missing, as it is by default in WebAssembly.
    private static (string? Id, string? Name) Identify(ClaimsPrincipal user) =>
        user.Identity is { IsAuthenticated: true } identity
            ? ((user.FindFirst(ClaimTypes.NameIdentifier) ?? user.FindFirst("sub"))?.Value, identity.Name)
            : ("", null);

    private void RenderUnsentLines(RenderTreeBuilder builder)
    {
        builder.OpenElement(0, "div");
        builder.AddAttribute(1, "class", "presence-unsent");
        builder.AddAttribute(2, "aria-live", "polite");
        builder.AddAttribute(3, "data-sending", Labels.Sending);
        builder.AddAttribute(4, "data-rejected", Labels.Rejected);
        builder.AddAttribute(5, "data-unconfirmed", Labels.Unconfirmed);
        builder.AddAttribute(6, "data-retry", Labels.Retry);
        builder.AddAttribute(7, "data-discard", Labels.Discard);
        builder.AddAttribute(8, "data-too-many", Labels.TooMany);
        builder.AddAttribute(9, "data-too-long", Labels.TooLong);
        builder.CloseElement();
    }

    private void RenderForm(RenderTreeBuilder builder)
    {
        builder.OpenElement(0, "form");
        builder.AddAttribute(1, "class", FormClass);
        builder.AddAttribute(2, "method", "dialog"); // Never navigates, even before the script has loaded.

        builder.OpenElement(3, "input");
        builder.AddAttribute(4, "aria-label", Labels.Message);
        builder.AddAttribute(5, "autocomplete", "off");
        builder.AddAttribute(6, "enterkeyhint", "send");
        builder.AddAttribute(7, "maxlength", DefaultLengthMax);
        builder.AddMultipleAttributes(8, AdditionalAttributes);
        builder.AddAttribute(9, "disabled", true); // The script enables it.
        builder.CloseElement();

        builder.AddContent(10, ChildContent ?? RenderButton);
        builder.CloseElement();
    }

    private void RenderButton(RenderTreeBuilder builder)
    {
        builder.OpenElement(0, "button");
        builder.AddAttribute(1, "disabled", Disabled || _channel is null);
        builder.AddContent(2, Labels.Send);
        builder.CloseElement();
    }

    private void OpenChannel()
    {
        if (!RendererInfo.IsInteractive || !_isUserKnown || _isDisposed || _opened == (Topic, Name, _user))
            return;

        _channel?.Dispose();
        _channel = new MessageChannel(this, Services, Topic, InvokeAsync, StateHasChanged);
        (_opened, _channelId) = ((Topic, Name, _user), Guid.NewGuid().ToString("N"));
    }

    private async Task ReceiveLineAsync(ChangeEventArgs change)
    {
        // A line that was typed for another topic, user or circuit stays in the browser, which shows it as unconfirmed.
        if (
            $"{change.Value}".Split(' ', count: 4) is not [var channelId, var id, var clientId, var text]
            || channelId != _channelId
            || _isDisposed
        )
            return;

        // SendAsync takes its place in the order of messages before the application's callback can delay it.
        if (_receipts.TryBegin(id))
            await Task.WhenAll(SendAsync(id, new() { ClientId = clientId, Text = text }), OnSend.InvokeAsync(text));
    }

    private async Task SendAsync(string id, PresenceMessageFormLine line)
    {
        var payload = CreatePayload is null
            ? JsonElement.Parse(new JsonObject { ["text"] = line.Text, ["clientId"] = line.ClientId }.ToJsonString())
            : CreatePayload(line);
        _receipts.Complete(id, await _channel!.SendAsync(Name, payload));
        StateHasChanged();
    }

    private void OnReconnected() =>
        _ = InvokeAsync(() =>
        {
            _reconnects++;
            StateHasChanged();
        });

    private void OnUserChanged(Task<AuthenticationState> state) =>
        _ = InvokeAsync(async () =>
        {
            _user = Identify((await state).User);
            OpenChannel();
            StateHasChanged();
        });
}
