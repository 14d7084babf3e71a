using System.Text.Json;

namespace AkkaKv.Deployment.Tests;

/// <summary>Stands in for an image built from <c>docker/Dockerfile</c>, whose entry point, command and variables it reads.</summary>
/// <param name="application">The folder that the image has at <c>/app</c>.</param>
/// <param name="source">The source tree, of which only <c>docker</c> and <c>hocon</c> are needed.</param>
internal sealed class ContainerImage(string application, string source)
{
    private readonly string[] _dockerfile =
        File.ReadAllText(Path.Combine(source, "docker", "Dockerfile")).Replace("\\\n", " ", StringComparison.Ordinal).Split('\n');

    public string Application => application;

    /// <summary>The file that the image has at <c>/etc/akkakv/node.conf</c>.</summary>
    public string Configuration => Path.Combine(source, "hocon", "docker.conf");

    public string[] Entrypoint => JsonSerializer.Deserialize<string[]>(Instruction("ENTRYPOINT"))!;

    public string[] Command => JsonSerializer.Deserialize<string[]>(Instruction("CMD"))!;

    public Dictionary<string, string> Environment => Instruction("ENV").Split(' ', StringSplitOptions.RemoveEmptyEntries)
        .Select(variable => variable.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]);

    private string Instruction(string name) =>
        _dockerfile.Single(line => line.StartsWith($"{name} ", StringComparison.Ordinal))[name.Length..];
}
