namespace AkkaKv.Protocol;

/// <summary>The keys of the nodes' own that every user may read.</summary>
internal static class SharedKeys
{
    /// <summary>Lists the backups in progress.</summary>
    public static ReadOnlySpan<byte> RunningBackups => "\0akkakv/backups"u8;
}
