using System.Formats.Tar;
using AkkaKv.Cluster.Tests;

namespace AkkaKv.Deployment.Tests;

/// <summary>The image, the manifests and the chart of an earlier release.</summary>
/// <param name="source">The folder with the release's files.</param>
internal sealed class ReleasedManifests(string source)
{
    public const string Tag = "released";

    public string Chart => Path.Combine(source, "docker");

    /// <summary>Extracts a release's files, and registers its image under <see cref="Tag"/>.</summary>
    public static async Task<ReleasedManifests> AddAsync(TestCluster cluster, string commit)
    {
        var source = cluster.CreateDirectory("release");
        var archive = Path.Combine(source, "source.tar");
        await Command.RunAsync(Files.Root, "git", "archive", "--output", archive, commit, "docker", "hocon");
        await TarFile.ExtractToDirectoryAsync(archive, source, overwriteFiles: false);
        cluster.Context.Images[$"akkakv:{Tag}"] = new ContainerImage(await ReleasedBuild.FolderAsync(commit), source);
        return new ReleasedManifests(source);
    }

    /// <summary>Adds an overlay that uses the release's image, and returns its path.</summary>
    public string Overlay(string kustomization)
    {
        var overlay = Directory.CreateDirectory(Path.Combine(Chart, "kubernetes", "overlays", "ours")).FullName;
        File.WriteAllText(Path.Combine(overlay, "kustomization.yaml"), $"{kustomization}\nimages: [{{ name: akkakv, newTag: {Tag} }}]\n");
        return overlay;
    }
}
