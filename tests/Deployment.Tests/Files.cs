using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.Serialization;

namespace AkkaKv.Deployment.Tests;

/// <summary>The repository's files.</summary>
internal static class Files
{
    public static string Root { get; } = FindRoot();

    /// <summary>The settings file of the container image.</summary>
    public static string ImageSettings { get; } = Path.Combine(Root, "hocon", "docker.conf");

    public static string Kubernetes(string path) => Path.Combine(Root, "docker", "kubernetes", path);

    public static string Text(string path) => File.ReadAllText(Path.Combine(Root, path));

    /// <summary>Deserializes YAML, including anchors and merge keys. Unknown keys are errors.</summary>
    public static T Read<T>(string path)
    {
        using var text = File.OpenText(path);
        var parser = new MergingParser(new Parser(text));
        parser.Consume<StreamStart>();
        return new DeserializerBuilder().WithDuplicateKeyChecking().Build().Deserialize<T>(parser);
    }

    private static string FindRoot()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "AkkaKv.sln"))) folder = folder.Parent!;
        return folder.FullName;
    }
}
