namespace PresenceTracker.Tests.Protocol.Presences;

/// <summary>Creates a copy of a topic view with one presence added or removed.</summary>
internal static class TopicViewExtensions
{
    public static TopicView With(this TopicView view, Presence presence, ulong version) =>
        Edited(view, version, editor => editor.Add(presence));

    public static TopicView Without(this TopicView view, Presence presence, ulong version) =>
        Edited(view, version, editor => editor.Remove(presence));

    private static TopicView Edited(TopicView view, ulong version, Action<TopicEditor> edit)
    {
        var editor = new TopicEditor();
        editor.Begin(view);
        edit(editor);
        return editor.Complete(version);
    }
}
