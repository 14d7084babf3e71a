using System.Diagnostics;

namespace AkkaKv.Deployment.Tests;

/// <summary>The Helm chart.</summary>
internal static class Chart
{
    public static string Folder { get; } = Path.Combine(Files.Root, "docker");

    /// <summary>A Helm command that can reach only the API server of a kubeconfig file, and keeps its state beside that file.</summary>
    public static ProcessStartInfo Helm(string configFile, IEnumerable<string> arguments)
    {
        var start = Command.StartInfo("helm", [.. arguments]);
        foreach (var name in start.Environment.Keys.Where(name => name.StartsWith("HELM_", StringComparison.Ordinal)).ToList())
            start.Environment.Remove(name);
        start.Environment["KUBECONFIG"] = configFile;
        start.Environment["HOME"] = Path.GetDirectoryName(configFile);
        return start;
    }
}
