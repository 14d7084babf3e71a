using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Installs the packages and the archive of a release in empty folders, as a user would.</summary>
[Soak("release")]
public sealed class PackageTests(BuiltRelease release) : IClassFixture<BuiltRelease>
{
    [Fact]
    public async Task Checksums_should_cover_every_file()
    {
        var verified = await Command.RunAsync(release.Folder, "sha256sum", "--check", "--strict", "SHA256SUMS");

        var files = Directory.EnumerateFiles(release.Folder, "*", SearchOption.AllDirectories)
            .Select(path => Path.GetRelativePath(release.Folder, path)).Except(["SHA256SUMS"]);
        Assert.Equal(files.Select(file => $"{file}: OK").Order(), verified.TrimEnd().Split('\n').Order());
    }

    [Theory]
    [InlineData("linux-x64")]
    [InlineData("linux-arm64")]
    [InlineData("win-x64")]
    [InlineData("osx-arm64")]
    public async Task Archive_should_have_the_license_text_of_every_package(string runtime)
    {
        using var folder = new TemporaryFolder();

        var licenses = Path.Combine(Path.GetDirectoryName(await release.ExtractAsync(runtime, folder.Path))!, "licenses");
        var packages = new DirectoryInfo(licenses).GetDirectories().Select(directory => directory.Name);

        Assert.All(packages.Except(["sqlite"]), package => Assert.Matches("(?i)warrant", TextOf(package)));
        Assert.Contains("Public Domain", TextOf("sqlite"), StringComparison.Ordinal);
        Assert.Contains("Apache License", TextOf("akka"), StringComparison.Ordinal);
        Assert.Contains("Google Inc.", TextOf("google.protobuf"), StringComparison.Ordinal);
        Assert.Contains("MIT", TextOf($"microsoft.netcore.app.runtime.{runtime}"), StringComparison.Ordinal);

        string TextOf(string package) => File.ReadAllText(Assert.Single(
            Directory.GetFiles(Path.Combine(licenses, package), "license*", new EnumerationOptions { MatchCasing = MatchCasing.CaseInsensitive })));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Archive_should_run_a_cluster_without_an_installed_runtime(bool hasOwnProcesses)
    {
        using var folder = new TemporaryFolder();
        await ExtractArchiveAsync(folder);
        var port = LoopbackPorts.Reserve(6);
        // The empty environment has no PATH, DOTNET_ROOT or home directory.
        string[] akkakv = ["env", "-i", folder["akkakv"]];

        await using var dev = new ChildProcess(
            [.. akkakv, "dev", "--json", "--http-port", $"{port}", "--remote-port", $"{port + 3}", "--redis-port", "off",
                .. hasOwnProcesses ? (string[])["--processes"] : []],
            folder.Path);
        await dev.WaitForLineAsync("\"event\":\"ready\"", TimeSpan.FromMinutes(3));

        await RunAtAsync(port, "put", "name", "john");
        Assert.Contains("john", await RunAtAsync(port + 2, "get", "name"), StringComparison.Ordinal);
        using var http = new HttpClient();
        Assert.Contains("<html", await http.GetStringAsync($"http://127.0.0.1:{port}/console"), StringComparison.Ordinal);
        using var ready = JsonDocument.Parse(dev.Log.Split('\n').Single(line => line.Contains("\"event\":\"ready\"", StringComparison.Ordinal)));
        var processes = ready.RootElement.GetProperty("nodes").EnumerateArray().Select(node => node.GetProperty("processId").GetInt32()).ToHashSet();
        Assert.Equal(hasOwnProcesses ? 3 : 1, processes.Count);
        // A process maps every assembly and native library that it loads.
        Assert.NotEmpty(RuntimeFilesOf(Environment.ProcessId));
        Assert.All(processes, process => Assert.Equal(folder["akkakv"], new FileInfo($"/proc/{process}/exe").LinkTarget));
        Assert.Empty(processes.SelectMany(RuntimeFilesOf));
        dev.Terminate();
        Assert.Equal(0, await dev.WaitForExitAsync(TimeSpan.FromMinutes(2)));

        Task<string> RunAtAsync(int node, params string[] arguments) =>
            Command.RunAsync(folder.Path, akkakv[0], [.. akkakv[1..], .. arguments, "--server", $"http://127.0.0.1:{node}"]);

        static IEnumerable<string> RuntimeFilesOf(int process) => File.ReadLines($"/proc/{process}/maps").Where(line =>
            line.EndsWith(".dll", StringComparison.Ordinal) || line.EndsWith("libcoreclr.so", StringComparison.Ordinal)
            || line.EndsWith("libhostfxr.so", StringComparison.Ordinal));
    }

    /// <summary>The AWS SDK loads its STS client by name, so only a run shows that the executable contains it.</summary>
    [Fact]
    public async Task Archive_should_get_S3_credentials_from_web_identity()
    {
        using var folder = new TemporaryFolder();
        await ExtractArchiveAsync(folder);
        await using var aws = await FakeAws.StartAsync();

        await Command.RunAsync(
            folder.Path, "env", "-i", $"HOME={folder.Path}", "AWS_EC2_METADATA_DISABLED=true", $"AWS_ENDPOINT_URL={aws.Address}",
            "AWS_ROLE_ARN=arn:aws:iam::123456789012:role/backup", $"AWS_WEB_IDENTITY_TOKEN_FILE={folder.Write("token", FakeAws.Token)}",
            folder["akkakv"], "backup", "list", "s3://bucket/prod");

        Assert.Equal(["web-identity session us-east-1"], aws.Signers.Distinct());
    }

    [Fact]
    public async Task Packages_should_do_their_main_job_in_an_empty_folder()
    {
        using var folder = new TemporaryFolder();
        var packages = release.Packages;
        Assert.Equal(
            [
                "AkkaKv.Aspire.Hosting", "AkkaKv.Cli", "AkkaKv.Client", "AkkaKv.Core", "AkkaKv.DistributedLock", "AkkaKv.Hosting", "AkkaKv.Node",
                "AkkaKv.Storage", "AkkaKv.Testing",
            ],
            Directory.EnumerateFiles(packages, "*.nupkg").Select(path => Path.GetFileName(path).Split(".0.", 2)[0]).Order(StringComparer.Ordinal));

        await Command.RunAsync(folder.Path, "dotnet", "tool", "install", "AkkaKv.Cli", "--tool-path", "tool", "--source", packages);
        Assert.Matches(@"^0\.\d+\.\d+\+[0-9a-f]{40}\s*$", await Command.RunAsync(folder.Path, folder["tool/akkakv"], "--version"));

        // Servers: the engine alone, and a node in a host with a client.
        Assert.StartsWith("red blue", await RunAsync(folder, "server", ["AkkaKv.Node", "AkkaKv.Hosting", "AkkaKv.Storage"], """"
            using System.Text;
            using AkkaKv;
            using AkkaKv.Node;
            using AkkaKv.Storage;

            await using (LsmStore store = LsmStore.Open(Path.Combine(args[0], "store"), new StorageOptions(), LocalFileSystem.Instance))
            {
                var batch = new WriteBatch();
                batch.Put("apple"u8, "red"u8);
                await store.CommitAsync(batch);
                Console.Write(Encoding.UTF8.GetString(store.Get("apple"u8)!.Value.Span) + " ");
            }

            var node = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
                akkakv {
                  node { name = "n1", data-directory = "{{Path.Combine(args[0], "node")}}" }
                  cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }
                  remote.port = {{args[1]}}
                  http.port = 0
                }
                """));
            await node.WhenServing;
            var patience = TimeSpan.FromMinutes(1);
            await using (var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [node.HttpAddress.ToString()], Timeout = patience }))
            {
                await kv.PutAsync("plum", "blue");
                Console.Write(await kv.GetValueAsync<string>("plum"));
            }

            await node.StopAsync();
            """", LoopbackPorts.Reserve().ToString(CultureInfo.InvariantCulture)), StringComparison.Ordinal);

        // An application without Akka, and its tests.
        Assert.Equal("2 siblings", await RunAsync(folder, "application", ["AkkaKv.Testing"], """
            using AkkaKv;
            using AkkaKv.Testing;
            using Microsoft.Extensions.DependencyInjection;

            new ServiceCollection().AddAkkaKvClient().AddAkkaKvDistributedCache();
            await using var kv = new InMemoryAkkaKv();
            await using (var other = kv.Partition()) await Task.WhenAll(kv.PutAsync("name", "john"), other.PutAsync("name", "jane"));
            Console.Write($"{(await kv.GetEntryAsync<string>("name")).Siblings.Count} siblings");
            """));
        Assert.Empty(Directory.EnumerateFiles(folder["application"], "Akka.dll", SearchOption.AllDirectories));

        // The resource model of an Aspire app host.
        Assert.Equal("{kv.bindings.n1.url}", await RunAsync(folder, "apphost", ["AkkaKv.Aspire.Hosting"], """
            using Aspire.Hosting;

            Console.Write(DistributedApplication.CreateBuilder().AddAkkaKv("kv", nodes: 1).Resource.ConnectionStringExpression.ValueExpression);
            """));
    }

    [Fact]
    public async Task Client_packages_should_work_with_a_cluster()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await ProcessCluster.StartAsync("""akkakv.cluster.consistency.strong = ["lock/"]""");
        string[] clientPackages = ["AkkaKv.Hosting", "AkkaKv.DistributedLock", "AkkaKv.Testing"];
        Assert.Equal("(1, a) john locked", await RunAsync(folder, "client", clientPackages, """
            using AkkaKv;
            using AkkaKv.DistributedLock;

            var timeout = TimeSpan.FromMinutes(1);
            await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [args[1]], Timeout = timeout });
            await kv.PutAsync("pair", (1, "a"), new AkkaKvWriteOptions { Timeout = timeout });
            await kv.PutManyAsync(new Dictionary<string, string> { ["name"] = "john" });
            Console.Write($"{await kv.GetValueAsync<(int, string)>("pair")} {await kv.GetValueAsync<string>("name")}");
            await using (await new AkkaKvLockProvider(kv, "lock/").CreateLock("job").AcquireAsync()) Console.Write(" locked");
            """, cluster.AddressOf(0).ToString()));
    }

    private async Task ExtractArchiveAsync(TemporaryFolder folder)
    {
        var archives = Directory.GetFiles(release.Folder, $"akkakv-*-linux-{RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant()}.tar.gz");
        await Command.RunAsync(folder.Path, "tar", "--extract", "--strip-components=1", "--file", Assert.Single(archives));
        Assert.Equal(["LICENSE", "akkakv"], Directory.GetFiles(folder.Path).Select(Path.GetFileName)
            .Where(name => !name!.EndsWith(".so", StringComparison.Ordinal)).Order(StringComparer.Ordinal));
    }

    /// <summary>Runs a program over installed packages, and returns what it printed. Its first argument is a folder for its data.</summary>
    private async Task<string> RunAsync(
        TemporaryFolder folder, string name, string[] packages, string program, params string[] arguments)
    {
        // Restore dependencies from the machine's cache, but keep the new packages out of it.
        var cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        Directory.CreateDirectory(folder[name]);
        await File.WriteAllTextAsync(folder[$"{name}/App.csproj"], $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <RestoreAdditionalProjectSources>{release.Packages}</RestoreAdditionalProjectSources>
                <RestorePackagesPath>{folder["cache"]}</RestorePackagesPath>
                <RestoreFallbackFolders>{cache}</RestoreFallbackFolders>
              </PropertyGroup>
              <ItemGroup>
                {string.Concat(packages.Select(package => $"<PackageReference Include=\"{package}\" Version=\"0.*\" />"))}
              </ItemGroup>
            </Project>
            """);
        await File.WriteAllTextAsync(folder[$"{name}/Program.cs"], program);
        return (await Command.RunAsync(folder[name], "dotnet", ["run", "--", folder[$"{name}-data"], .. arguments])).Trim();
    }
}
