using System.CommandLine;
using System.Globalization;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary><c>akkakv backup restore</c>: checks the cluster, verifies the backup, and only then loads it.</summary>
internal static class BackupRestoreCommand
{
    private const string HowToResume = "The restore is incomplete. Run the same command again to resume it.";

    public static Command Create(Terminal terminal)
    {
        var location = BackupCommand.TargetArgument();
        var id = new Option<string?>("--id") { Description = "The backup to restore [default: the latest]", HelpName = "ID" };
        var prefix = new Option<string?>("--prefix") { Description = "Restore only keys with this prefix", HelpName = "TEXT" };
        var overwrite = new Option<bool>("--overwrite")
        {
            Description = "Restore even if the cluster has keys: replace those that are in the backup, and keep the others",
        };
        var command = new Command("restore", "Restore a backup into a cluster. Verifies it first, and resumes an interrupted restore.")
        {
            location, id, prefix, overwrite,
        };
        var client = new ClientOptions(command, TimeSpan.FromMinutes(2), "How long to retry each request");
        command.SetAction(async (parsed, cancellation) =>
        {
            var keys = PrefixOf(parsed.GetValue(prefix));
            using var connection = client.Connect(parsed, terminal);
            using var target = BackupTarget.Open(parsed.GetRequiredValue(location), terminal.Environment, terminal.Time);
            var chain = await new BackupRepository(target).OpenAsync(parsed.GetValue(id), cancellation);
            var api = new RestoreApi(connection, BodyOf(chain.Manifest, keys, parsed.GetValue(overwrite)), client.TimeoutOf(parsed));
            var report = await RunAsync(chain, api, keys, terminal, client.IsJson(parsed), cancellation);
            if (client.IsJson(parsed)) terminal.WriteJsonLine(report.WriteJson);
            else report.Print(terminal);
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static async Task<RestoreReport> RunAsync(
        BackupChain chain, RestoreApi api, byte[] prefix, Terminal terminal, bool isJson, CancellationToken cancellation)
    {
        await api.CheckAsync(cancellation);
        var (started, total, verified) = (terminal.Time.GetTimestamp(), Math.Max(1, chain.StoredBytes), 0L);
        await BackupDisplay.FollowAsync(
            terminal,
            isJson,
            chain.VerifyAsync(bytes => Interlocked.Add(ref verified, bytes), cancellation),
            () => ((double)verified / total, $"{Units.Bytes(verified)} verified"));
        var verifying = terminal.Time.GetElapsedTime(started);

        var begun = await api.BeginAsync(cancellation);
        var (id, first) = (begun.Id!.Value, ulong.Parse(begun.Position!, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));
        var upload = new RestoreUpload(chain, api, id, prefix);
        try
        {
            await BackupDisplay.FollowAsync(
                terminal,
                isJson,
                upload.RunAsync(first, cancellation),
                () => (upload.Progress, $"{upload.Keys:N0} keys, {Units.Bytes(upload.Bytes)} restored"));
            var finished = await api.FinishAsync(id, cancellation);
            return new RestoreReport(finished, upload, IsResumed: first > 0, verifying, terminal.Time.GetElapsedTime(started));
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            throw new CliException(ExitCode.Interrupted, "Interrupted.", HowToResume, "Interrupted");
        }
        catch (CliException e) when (e.Error != "RestoreRefused")
        {
            throw new CliException(e.ExitCode, e.Message, $"{e.NextStep} {HowToResume}".TrimStart(), e.Error);
        }
    }

    private static byte[] PrefixOf(string? text) => text is null ? [] : Encoding.UTF8.GetBytes(text) switch
    {
        // An empty prefix often comes from an unset variable, and would select every key.
        [] => throw CliException.Usage("--prefix is empty.", "Omit it to restore all keys."),
        { Length: > KeyArgument.LimitBytes } => throw CliException.Usage($"--prefix is longer than {KeyArgument.LimitBytes:N0} bytes."),
        var bytes => bytes,
    };

    private static RestoreBody BodyOf(BackupManifest manifest, byte[] prefix, bool overwrite) => new()
    {
        BackupId = manifest.Id,
        TakenAt = manifest.StartedAt,
        Ring64 = Convert.ToBase64String(manifest.Ring),
        HighestRevision = long.CreateSaturating(manifest.HighestRevision),
        Prefix64 = Convert.ToBase64String(prefix),
        Overwrite = overwrite,
    };
}
