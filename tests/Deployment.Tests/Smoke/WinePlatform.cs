namespace AkkaKv.Deployment.Tests;

/// <summary>Runs the Windows executable in a Wine installation of its own.</summary>
internal sealed class WinePlatform : Platform, IAsyncDisposable
{
    public const string Loader = "/usr/lib/wine/wine64";

    private readonly string _prefix;

    // Under Wine, the runtime crashes unless W^X is off.
    private WinePlatform(string program, string prefix)
        : base("env", $"WINEPREFIX={prefix}", "WINEDEBUG=-all", "DOTNET_EnableWriteXorExecute=0", Loader, program) => _prefix = prefix;

    public static async Task<WinePlatform> StartAsync(string program, string prefix)
    {
        var wine = new WinePlatform(program, Directory.CreateDirectory(prefix).FullName);
        await wine.RunQuietlyAsync($"wineserver --persistent && WINEDLLOVERRIDES='mscoree=;mshtml=' {Loader} wineboot --init");
        return wine;
    }

    public async ValueTask DisposeAsync() => await RunQuietlyAsync("wineserver --kill; wineserver --wait");

    /// <summary>Wine's services outlive the command that starts them, so they must not inherit its pipes.</summary>
    private Task<string> RunQuietlyAsync(string script) =>
        Command.RunAsync(_prefix, "env", $"WINEPREFIX={_prefix}", "sh", "-c", $"exec >/dev/null 2>&1; {script}");
}
