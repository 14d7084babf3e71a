using AkkaKv.Protocol;
using Rows = System.Collections.Generic.Dictionary<string, string>;

namespace AkkaKv.Cli.Tests;

/// <summary>A broken promise of the backup commands.</summary>
internal sealed class BackupViolationException(string promise, IEnumerable<string> history)
    : Exception($"{promise}\n{string.Join('\n', history)}");

/// <summary>
/// Takes random steps, and checks each command against what an operator can see: exit codes, output, the status and the keys. The seed
/// fixes the choices, but the commands run in parallel internally, so a fault may hit another operation in a second run.
/// </summary>
internal sealed class BackupModel(BackupOperator user, Random random)
{
    private static readonly string[] Keys = [.. "abs".SelectMany(prefix => Enumerable.Range(0, 6).Select(number => $"{prefix}/{number}"))];

    private readonly List<string> _history = [];

    /// <summary>For each backup, the states of the cluster from which its keys may come. A resumed backup has several.</summary>
    private readonly Dictionary<string, List<Rows>> _contents = [];

    private readonly HashSet<string> _damaged = [];

    /// <summary>The states during the failed runs since the last successful backup.</summary>
    private readonly List<Rows> _attempts = [];

    /// <summary>The restore that has just failed, and whether it must succeed when it is repeated.</summary>
    private (RestoreChoice Choice, bool MustSucceed)? _failed;

    /// <summary>The prefixes of failed restores that have not been superseded, and whether each one certainly began.</summary>
    private readonly List<(string Prefix, bool HasBegun)> _unfinished = [];

    private int _writes;

    public async Task RunAsync(int steps)
    {
        user.Key = Pick<char?>(null, '1');
        _history.Add($"key: {user.Key}");
        await user.ReplaceClusterAsync();
        // Large first values keep incremental backups smaller than their full backup, so that chains grow.
        await WriteAsync(Keys, padding: Pick(0, 8_000));
        for (var step = 0; step < steps; step++)
        {
            // An operator usually repeats a failed restore, after the applications or a script have changed some keys.
            if (_failed is { } failed && Chance(70))
            {
                if (Chance(40)) await WriteAsync(SomeKeys());
                else if (Chance(70)) await DeleteAsync(Chance(50) ? Keys : SomeKeys());
                if (Chance(15)) await CreateAsync();
                await RestoreAsync(failed.Choice);
                continue;
            }

            await (random.Next(100) switch
            {
                < 12 => WriteAsync(SomeKeys()),
                < 17 => DeleteAsync(SomeKeys()),
                < 19 => PurgeAsync(),
                < 20 => RunScheduleAsync(),
                < 23 => UseWrongKeyAsync(),
                < 49 => CreateAsync(),
                < 59 => DamageAsync(),
                < 63 => AbortAsync(),
                < 68 => ReplaceAsync(),
                _ => ChooseRestoreAsync(),
            });
        }
    }

    private async Task WriteAsync(string[] keys, int padding = 0)
    {
        _history.Add($"write {string.Join(' ', keys)}");
        await Task.WhenAll(keys.Select(key => user.Cluster.PutAsync((key, $"v{++_writes}{random.GetHexString(padding)}"))));
        if (_failed is { } failed) _failed = failed with { MustSucceed = false };
    }

    private async Task DeleteAsync(string[] keys)
    {
        _history.Add($"delete {string.Join(' ', keys)}");
        await Task.WhenAll(keys.Select(key => user.Cluster.SendAsync<Deleted>(new Delete(key))));
    }

    /// <summary>Deletes keys, and removes their tombstones before any backup has seen them.</summary>
    private async Task PurgeAsync()
    {
        await DeleteAsync(SomeKeys());
        _history.Add($"compact: {(await user.Cluster.RunAsync("compact")).ExitCode}");
    }

    /// <summary>Takes more backups than a chain can hold.</summary>
    private async Task RunScheduleAsync()
    {
        for (var run = 0; run <= BackupChain.MaximumLength; run++)
        {
            await (Chance(80) ? WriteAsync([Keys[random.Next(3)]]) : DeleteAsync([Keys[random.Next(3)]]));
            await CreateAsync(keep: null, isFull: false, fault: null);
        }
    }

    private async Task UseWrongKeyAsync()
    {
        if ((await user.InspectAsync("list")).FindLast(backup => backup.ClusterId is not null) is not { } backup) return;
        var (key, files, rows) = (user.Key, user.Files, await user.Cluster.RowsAsync());
        user.Key = key is null ? '2' : Pick<char?>(null, '2');
        var run = Chance(50)
            ? await user.CreateAsync(Fault.None, Chance(50) ? ["--full", "--keep", "1"] : [])
            : await user.RestoreAsync(Fault.None, Fault.None, "--id", backup.Id, "--overwrite");
        _history.Add($"use the key '{user.Key}': {run.ExitCode} {run.Error}".TrimEnd());
        user.Key = key;
        Require(run.ExitCode == ExitCode.Failed && run.Error.Contains("encrypted", StringComparison.Ordinal), "A wrong key was not reported.");
        Require(files.SequenceEqual(user.Files) && AreEqual(rows, await user.Cluster.RowsAsync()), "A wrong key changed something.");
    }

    private async Task ReplaceAsync()
    {
        _history.Add("replace the cluster");
        _failed = null;
        _unfinished.Clear();
        await user.ReplaceClusterAsync();
        if (Chance(50)) await WriteAsync(SomeKeys());
        if (Chance(70)) await CreateAsync();
    }

    private async Task DamageAsync()
    {
        if (user.Files.Where(file => file != "lock").ToList() is not [_, ..] files) return;
        var (name, kind, at) = (files[random.Next(files.Count)], random.Next(4), random.Next());
        _history.Add($"{(kind == 0 ? "remove" : kind == 1 ? "truncate" : "corrupt")} {name}");
        user.Damage(name, bytes => kind == 0 ? null
            : kind == 1 ? bytes[..(bytes.Length / 2)]
            : [.. bytes.Select((value, index) => index == at % bytes.Length ? (byte)(value + 1) : value)]);
        if (name.Split('/') is [_, var id, ..]) _damaged.Add(id);
        await VerifyAsync();
    }

    private async Task<List<ListedBackup>> VerifyAsync()
    {
        var backups = await user.InspectAsync("verify");
        foreach (var backup in backups)
        {
            if (backup.ParentId is { } parent && _damaged.Contains(parent)) _damaged.Add(backup.Id);
            Require(backup.IsIntact || _damaged.Contains(backup.Id), $"Backup {backup.Id} is damaged, although nothing has touched it.");
        }

        return backups;
    }

    private Task CreateAsync() => CreateAsync(Chance(70) ? random.Next(1, 4) : null, Chance(35), Chance(30) ? FaultWithin(50) : null);

    private async Task CreateAsync(int? keep, bool isFull, Fault? fault)
    {
        var (rows, before, restoring) = (await user.Cluster.RowsAsync(), await VerifyAsync(), await user.UnfinishedRestoreAsync());
        var cluster = (await user.Cluster.JsonAsync("status")).GetProperty("clusterId").GetString();
        string[] options = [.. keep is null ? [] : new[] { "--keep", $"{keep}" }, .. isFull ? new[] { "--full" } : []];

        var run = await user.CreateAsync(fault ?? Fault.None, options);

        _history.Add($"create {string.Join(' ', options)} (fault: {fault}): {run.ExitCode} {run.Text}{run.Error}".TrimEnd());
        var isCreated = run.ExitCode == (restoring is null ? ExitCode.Success : ExitCode.Partial);
        Require(isCreated || (fault is not null && run.ExitCode != ExitCode.Success), "A backup has the wrong exit code.");
        var after = await user.InspectAsync("verify");
        var created = after.SingleOrDefault(backup => before.All(old => old.Id != backup.Id));
        _attempts.Add(rows);
        if (isCreated) Require(created?.Id == run.Json.GetProperty("id").GetString(), "The new backup is missing.");
        if (created is not null)
        {
            Require(created.IsIntact, "The new backup cannot be restored.");
            Require(created.IsPartial == restoring is not null, "A backup must be partial if and only if a restore was unfinished.");
            _damaged.Remove(created.Id);
            _contents[created.Id] = run.Output.Length > 0 && !run.Json.GetProperty("resumed").GetBoolean() ? [rows] : [.. _attempts];
            if (isCreated) _attempts.Clear();
        }

        var intact = before.Append(created).OfType<ListedBackup>().Where(backup => backup.IsIntact).ToList();
        var kept = intact.Where(backup => backup.ClusterId == cluster && !backup.IsPartial).TakeLast(keep ?? int.MaxValue)
            .Concat(intact.Where(backup => backup.ClusterId != cluster || restoring?.Contains(backup.Id, StringComparison.Ordinal) == true));
        foreach (var backup in kept) Require(after.Contains(backup), $"The intact backup {backup.Id} was not kept.");
    }

    private async Task AbortAsync()
    {
        _history.Add("abort");
        var before = await user.Cluster.RowsAsync();
        await user.Cluster.JsonAsync("backup", "restore", "--abort");
        _failed = null;
        _unfinished.Clear();
        Require(await user.UnfinishedRestoreAsync() is null, "The status shows an aborted restore.");
        Require(AreEqual(before, await user.Cluster.RowsAsync()), "Aborting a restore changed keys.");
    }

    private async Task ChooseRestoreAsync()
    {
        if (await user.InspectAsync("list") is not [_, ..] backups) return;
        var (wanted, way) = (backups[Math.Max(random.Next(backups.Count), random.Next(backups.Count))], random.Next(100));
        var choice = new RestoreChoice(
            Id: way < 55 ? wanted.Id : null,
            At: way >= 75 ? wanted.CompletedAt?.AddMilliseconds(Pick(0, 0, -1)) : null,
            Prefix: Chance(65) ? "" : Pick("a/", "a/", "s/", "s/", "a/*"),
            Mode: Pick(null, null, "--overwrite", "--missing-only"));
        _failed = null;
        if (Chance(choice.Mode is null ? 85 : 30)) await DeleteAsync([.. Keys.Where(choice.Covers)]);
        await RestoreAsync(choice);
    }

    private async Task RestoreAsync(RestoreChoice choice)
    {
        var (io, requests) = (Chance(10) ? FaultWithin(30) : null, Chance(_failed is null ? 60 : 20) ? FaultWithin(10) : null);
        var (before, backups, finding) = (await user.Cluster.RowsAsync(), await VerifyAsync(), await user.UnfinishedRestoreAsync());
        if (choice.At is { } time) backups.RemoveAll(listed => !(listed.CompletedAt <= time));
        var backup = choice.Id is null ? backups.LastOrDefault() : backups.Find(listed => listed.Id == choice.Id);
        var states = backup is null ? [] : _contents[backup.Id];
        var dryRun = Chance(30) ? await user.RestoreAsync(Fault.None, Fault.None, [.. choice.Options, "--dry-run"]) : null;
        if (dryRun is not null)
        {
            _history.Add($"restore {string.Join(' ', choice.Options)} --dry-run: {dryRun.ExitCode} {dryRun.Text}{dryRun.Error}".TrimEnd());
            Require(AreEqual(before, await user.Cluster.RowsAsync()), "A dry run changed keys.");
            Require(finding == await user.UnfinishedRestoreAsync(), "A dry run changed the status.");
        }

        var run = await user.RestoreAsync(io ?? Fault.None, requests ?? Fault.None, choice.Options);

        _history.Add($"restore {string.Join(' ', choice.Options)} (I/O: {io}; requests: {requests}): {run.ExitCode} {run.Text}{run.Error}".TrimEnd());
        var (after, succeeded, isFaultless) = (await user.Cluster.RowsAsync(), run.ExitCode is ExitCode.Success or ExitCode.Partial, (io ?? requests) is null);
        Require(!succeeded || choice.At is null || run.Json.GetProperty("id").GetString() == backup?.Id, "--at chose another backup than the last one.");
        var isComplete = true;
        foreach (var key in Keys)
        {
            var (old, now) = (before.GetValueOrDefault(key), after.GetValueOrDefault(key));
            var isRestored = choice.Covers(key) && states.Any(state => now == state.GetValueOrDefault(key, old!));
            Require(old is null || now == old || choice.Mode == "--overwrite", $"{key} was overwritten without --overwrite.");
            Require(now == old || isRestored, $"{key} became {now?[..Math.Min(now.Length, 8)] ?? "absent"}, which is not from the backup.");
            isComplete &= isRestored || !choice.Covers(key) || (old is not null && choice.Mode == "--missing-only");
        }

        var isUnfinished = await user.UnfinishedRestoreAsync() is not null;
        Require(isComplete || isUnfinished || AreEqual(before, after), "The status does not show a restore that is half done.");

        // Even a failed restore may have finished, and superseded those within its prefix.
        _unfinished.RemoveAll(other => choice.Covers(other.Prefix));
        if (!succeeded && isUnfinished) _unfinished.Add((choice.Prefix, HasBegun: finding is null));
        Require(isUnfinished || !_unfinished.Exists(other => other.HasBegun), "A narrower restore hid an unfinished one.");
        if (succeeded)
        {
            Require(
                choice.Id is not null || backups.Select(listed => listed.ClusterId).OfType<string>().Distinct().Count() == 1,
                "The restore chose between the backups of several clusters.");
            Require(backup is { IsIntact: true }, "A damaged backup was restored.");
            Require(choice.Id is not null || backup is { IsPartial: false }, "The restore chose a partial backup.");
            Require(isComplete, "The restore succeeded, but skipped keys.");
            var hasSkipped = choice.Mode == "--missing-only" && run.Json.GetProperty("conflictingKeys").GetArrayLength() > 0;
            Require((run.ExitCode == ExitCode.Partial) == (hasSkipped || backup!.IsPartial), "The exit code hides or invents a loss.");
            Require(choice.Prefix == "" || states.Any(state => state.Keys.Any(choice.Covers)), "A prefix that matches nothing succeeded.");
            Require(!isUnfinished || _unfinished.Count > 0, "The status shows a restore that has succeeded as unfinished.");
        }

        var isPossible = choice.Id is not null && backup is { IsIntact: true } && states.All(state => state.Keys.Any(choice.Covers))
            && (choice.Mode is not null || !before.Keys.Any(choice.Covers) || _failed is { MustSucceed: true });
        Require(succeeded || !isFaultless || !isPossible, "A valid restore failed without a fault.");
        Require(dryRun is null || !isFaultless || dryRun.ExitCode == run.ExitCode, "The dry run predicted another result.");
        _failed = succeeded || isFaultless ? null : (choice, isPossible && isUnfinished && !AreEqual(before, after));
    }

    private void Require(bool holds, string violation)
    {
        if (!holds) throw new BackupViolationException(violation, _history);
    }

    private static bool AreEqual(Rows left, Rows right) => left.Count == right.Count && !left.Except(right).Any();

    private bool Chance(int percent) => random.Next(100) < percent;

    private T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];

    private string[] SomeKeys() => [.. Keys.Where(_ => Chance(30))];

    private Fault FaultWithin(int operations) => new(random.Next(operations), isKill: Chance(70), takesEffect: Chance(50));

    private sealed record RestoreChoice(string? Id, DateTime? At, string Prefix, string? Mode)
    {
        public string[] Options =>
        [
            .. At is null ? [] : new[] { "--at", $"{At:O}" },
            .. Id is null ? [] : new[] { "--id", Id },
            .. Prefix == "" ? [] : new[] { "--prefix", Prefix },
            .. Mode is null ? [] : new[] { Mode },
        ];

        public bool Covers(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);
    }
}
