using System.Globalization;

namespace AkkaKv.Cluster.Tests;

/// <summary>Reads the environment variables that make tests larger or longer (docs/contributing.md#soak-tests).</summary>
internal static class TestSize
{
    /// <summary>The variable's value, or the default if it is not set.</summary>
    public static int Number(string variable, int defaultValue) =>
        Environment.GetEnvironmentVariable(variable) is { } value ? int.Parse(value, CultureInfo.InvariantCulture) : defaultValue;

    /// <summary>The variable's value in seconds, or the default if it is not set.</summary>
    public static TimeSpan Seconds(string variable, int defaultValue) => TimeSpan.FromSeconds(Number(variable, defaultValue));
}
