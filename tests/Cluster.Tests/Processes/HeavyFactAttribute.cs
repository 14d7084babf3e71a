using System.Globalization;

namespace AkkaKv.Cluster.Tests;

/// <summary>A soak test (see docs/contributing.md), which runs only if an environment variable sets its duration or size.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal class HeavyFactAttribute : FactAttribute
{
    /// <summary>Skips the test if the variable is not set.</summary>
    /// <param name="variable">The name of an integer environment variable.</param>
    public HeavyFactAttribute(string variable)
    {
        if (Environment.GetEnvironmentVariable(variable) is null) Skip = "Soak test: see docs/contributing.md.";
    }

    /// <summary>The variable's value, or 0 if it is not set.</summary>
    public static int NumberOf(string variable) => int.Parse(Environment.GetEnvironmentVariable(variable) ?? "0", CultureInfo.InvariantCulture);

    /// <summary>The variable's value, interpreted as seconds.</summary>
    public static TimeSpan TimeOf(string variable) => TimeSpan.FromSeconds(NumberOf(variable));
}
