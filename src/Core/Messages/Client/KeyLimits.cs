namespace AkkaKv.Protocol;

/// <summary>Limits for keys.</summary>
public static class KeyLimits
{
    /// <summary>Most bytes of a key; the minimum is 1.</summary>
    public const int MaximumBytes = 1024;
}
