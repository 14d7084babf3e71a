using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Estimates the memory that an unsent reply of a watch occupies, for <see cref="UnreadResponses"/>.</summary>
internal static class WatchReplySize
{
    private const int BytesPerEvent = 128;

    public static long Of(ClientReply reply)
    {
        if (reply is not WatchBatch batch) return 0;
        var bytes = (long)batch.Events.Length * BytesPerEvent;
        foreach (var item in batch.Events)
        {
            if (item is KeyDeleted deleted) bytes += deleted.Key.Length;
            if (item is not KeyChanged changed) continue;
            bytes += changed.Key.Length;
            foreach (var version in changed.Row.Versions) bytes += version.Value.Length;
        }

        return bytes;
    }
}
