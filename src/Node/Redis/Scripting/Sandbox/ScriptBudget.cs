using System.Text;

namespace AkkaKv.Node;

/// <summary>
/// The time, commands and memory that one run of a script may use. A script that exceeds its budget is stopped: it gets an error that
/// <c>pcall</c> cannot catch. The time limit applies only to Lua code, and each command extends it, so a script that works through a
/// large backlog can finish.
/// </summary>
/// <remarks>
/// The VM calls <see cref="Check"/> every few instructions. A library function must call <see cref="Reserve"/> before an allocation whose
/// size the script chooses, and <see cref="Step"/> in every loop whose length the script chooses.
/// </remarks>
internal sealed class ScriptBudget(ScriptSettings settings, TimeProvider time, MemoryAccount? memory = null)
{
    public const int CommandLimit = 1_000_000;

    private const int StepsPerCheck = 4096;
    private const int HugeStringLength = 2 << 20;

    /// <summary>Replies are packed once they add up to the memory limit divided by this.</summary>
    private const int PackingDivisor = 24;

    private static readonly TimeSpan _timePerCommand = TimeSpan.FromMicroseconds(100);
    private static readonly TimeSpan _timePerKibibyte = TimeSpan.FromMicroseconds(50);
    private static readonly TimeSpan _totalTimeLimit = TimeSpan.FromMinutes(5);

    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>The time that commands have taken or earned.</summary>
    private TimeSpan _extraTime;
    private int _commandCount;
    private long _receivedBytes;

    /// <summary>The amount by which replies have raised the memory limit.</summary>
    private long _replyAllowanceBytes;
    private ReplyBudget _returnedPacked;
    private long _steps;
    private volatile bool _isKilled;

    /// <summary>Raised before the script creates its first huge string.</summary>
    public event Action? CreatingHugeString;

    public ScriptSettings Settings => settings;

    /// <summary>True if a single instruction can be slow, because the VM converts strings to numbers without a check.</summary>
    public bool HasHugeString { get; private set; }

    /// <summary>The error for the client; null unless the script has been stopped.</summary>
    public string? StopReason { get; private set; }

    /// <summary>The limit at which the script has been stopped, if any.</summary>
    public RedisLimit ExceededLimit { get; private set; }

    /// <summary>True once the script has read so much that each further array should be a <see cref="PackedReply"/>.</summary>
    public bool PacksReplies => _receivedBytes > settings.MemoryLimitBytes / PackingDivisor;

    public TimeSpan Elapsed => time.GetElapsedTime(_startedAt);

    public ScriptMemory Memory { get; } = new(settings.MemoryLimitBytes, memory);

    /// <summary>Stops the script at its next check. Thread-safe.</summary>
    public void Kill() => _isKilled = true;

    /// <summary>Counts units of work, each of about one character or table item.</summary>
    public void Step(long units = 1)
    {
        if ((_steps += units) >= StepsPerCheck) Check();
    }

    /// <summary>Stops the script unless it may allocate this many more bytes.</summary>
    public void Reserve(long bytes)
    {
        if (bytes < StepsPerCheck) Step(bytes + 1);
        else Check(bytes);
    }

    public void ReserveString(long length)
    {
        Reserve(length * sizeof(char));
        if (length < HugeStringLength || HasHugeString) return;
        HasHugeString = true;
        CreatingHugeString?.Invoke();
    }

    /// <summary>Adds the time and memory that it takes to convert the script's own arguments.</summary>
    public void AllowArguments(long bytes)
    {
        _extraTime += TimeFor(bytes);
        Memory.RaiseLimit(bytes);
    }

    /// <summary>Adds the memory that it takes to return what the commands have read.</summary>
    public void AllowReply() => RaiseReplyAllowanceTo(_receivedBytes);

    /// <summary>Reserves bytes that can become a part of the script's reply without a copy, and so use its allowance in advance.</summary>
    public void ReserveForReply(long bytes)
    {
        RaiseReplyAllowanceTo(_replyAllowanceBytes + bytes);
        Reserve(bytes);
    }

    /// <summary>Bounds the packed parts of the script's reply, which it could otherwise repeat at no cost.</summary>
    public RespValue CountPacked(RespValue part) => _returnedPacked.TryAdd(part)
        ? part
        : throw Stop(Encoding.UTF8.GetString(ReplyBudget.Exceeded.Bytes.Span), RedisLimit.ReplyBytes);

    /// <summary>Runs a command. Its time and its allocations do not count, because the transaction has limits of its own.</summary>
    public RespValue RunCommand(CommandRunner commands, CommandArguments command)
    {
        _commandCount++;
        if (_commandCount > CommandLimit)
            throw Stop($"ERR Script exceeded the limit of {CommandLimit} commands and changed nothing.", RedisLimit.ScriptCommands);

        var allocated = Memory.AllocatedBytes;
        var calledAt = time.GetTimestamp();
        var reply = commands(command) ?? throw Stop("ERR The transaction was aborted.");
        var replyBytes = ReplyBudget.SizeOf(reply);
        _receivedBytes += replyBytes;
        _extraTime += time.GetElapsedTime(calledAt) + _timePerCommand + TimeFor(CommandBudget.SizeOf(command) + replyBytes);
        Memory.RefundSince(allocated);
        Check();
        return reply;
    }

    public void Check(long moreBytes = 0)
    {
        _steps = 0;
        if (_isKilled) throw Stop("ERR Script killed by user with SCRIPT KILL...");
        CheckTime();
        if (Memory.TryReserve(moreBytes)) return;
        throw Stop(
            $"ERR Script exceeded the memory limit of {settings.MemoryLimitBytes} bytes "
            + "(akkakv.redis.scripts.memory-limit) and changed nothing.", RedisLimit.ScriptMemory);
    }

    /// <summary>Marks the script as stopped, and returns the error that the caller must throw.</summary>
    public LuaError Stop(string reason, RedisLimit limit = RedisLimit.None)
    {
        if (StopReason is null)
        {
            StopReason = reason;
            ExceededLimit = limit;
        }

        return new LuaError(StopReason, line: 0);
    }

    private static TimeSpan TimeFor(long bytes) => _timePerKibibyte * (bytes / 1024.0);

    private void RaiseReplyAllowanceTo(long bytes)
    {
        var allowance = Math.Clamp(bytes, _replyAllowanceBytes, settings.MemoryLimitBytes);
        Memory.RaiseLimit(allowance - _replyAllowanceBytes);
        _replyAllowanceBytes = allowance;
    }

    private void CheckTime()
    {
        var elapsed = Elapsed;
        if (elapsed - _extraTime > settings.TimeLimit)
        {
            throw Stop(
                $"ERR Script exceeded the time limit of {settings.TimeLimit.TotalMilliseconds} ms "
                + "(akkakv.redis.scripts.time-limit) and changed nothing.", RedisLimit.ScriptTime);
        }

        if (elapsed > _totalTimeLimit)
        {
            throw Stop(
                $"ERR Script exceeded the limit of {_totalTimeLimit.TotalMinutes} minutes, including its commands, and changed nothing.",
                RedisLimit.ScriptTime);
        }
    }
}
