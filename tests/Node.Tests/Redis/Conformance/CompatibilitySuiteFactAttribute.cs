namespace AkkaKv.Node.Tests;

/// <summary>A fact that is skipped unless an environment variable names the file of the compatibility suite.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class CompatibilitySuiteFactAttribute : FactAttribute
{
    public CompatibilitySuiteFactAttribute()
    {
        if (string.IsNullOrEmpty(Path)) Skip = "Set AKKAKV_REDIS_CTS to the path of cts.json. See docs/contributing.md.";
    }

    public static string? Path => Environment.GetEnvironmentVariable("AKKAKV_REDIS_CTS");
}
