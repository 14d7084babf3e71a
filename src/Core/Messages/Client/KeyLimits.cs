namespace AkkaKv.Protocol;

/// <summary>Limits for keys.</summary>
internal static class KeyLimits
{
    /// <summary>The maximum length of a key in bytes. The minimum is 1.</summary>
    public const int MaximumBytes = 1024;
}
